"""Findings about mandates, cards and payouts."""

from datetime import date

import pytest

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.clock import database_now
from orders.handlers.base import Outcome, Result
from orders.models import Finding, MandateDay
from orders.payments.settle import settle
from tests.orders.api.late_money import deliver
from tests.orders.mandates.test_reservations import late_charge
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.shops.shop import open_shop
from tests.support.shops.staff_actions import mark_failed
from tests.support.shops.users import staff_of
from tests.support.spending.cards import new_card, run_outbox, run_periodic_sync
from tests.support.spending.mandates import new_mandate, purchase, set_limits
from tests.support.spending.payouts import new_payee
from tests.support.spending.spending_operations import fail_look_ups, unknown_operation

pytestmark = pytest.mark.slow


def anomalies(shop, query=""):
    return shop.get(f"{{m}}/anomalies?{query}").json()["data"]


def details(shop):
    return {anomaly["kind"]: anomaly["detail"] for anomaly in anomalies(shop)}


def open_findings(shop):
    assert watch_anomalies() == []
    return sorted(Finding.still_open().filter(merchant=shop.id).values_list("kind", flat=True))


def force_capture(card, amount):
    card.issuing.force_capture(card.reference, amount)
    reconciled(card.shop)


class TestOrdinarySpending:
    @pytest.mark.extended
    def test_up_to_the_limit_raises_nothing(self, acme):
        payee = new_payee(acme, max_total=7000, max_per_day=7000, max_purchases=3)
        card = new_card(acme, payee.mandate)
        purchase(acme, payee.mandate)
        payee.pay(amount=2500)
        card.issuing.capture(card.pay(1000))
        run_periodic_sync(acme)

        assert payee.spent_and_held() == (7000, 0)
        assert (anomalies(acme), open_findings(acme)) == ([], [])


class TestALateCharge:
    def test_raises_findings_until_it_is_refunded(self, acme, rival, stripe):
        mandate = new_mandate(acme, max_total=3500, refunds_restore=True)
        key, _ = late_charge(acme, stripe, mandate, lambda: purchase(acme, mandate))
        assert {"late_spending", "mandate_over_limit"} <= set(details(acme))
        deliver(acme, key)

        assert "70.00 USD in total (limit 35.00 USD)" in details(acme)["mandate_over_limit"]
        assert open_findings(acme) == ["late_spending", "mandate_over_limit"]
        assert {anomaly["mandate_id"] for anomaly in anomalies(acme)} == {mandate}
        assert anomalies(rival) == []

        acme.order_action(acme.orders(idempotency_key=key)[0]["order_id"], "refund")
        assert open_findings(acme) == []


@pytest.mark.extended
class TestUnapprovedCardSpending:
    def test_within_the_limits_is_one_finding(self, acme):
        card = new_card(acme, max_total=5000)
        force_capture(card, 5000)

        assert open_findings(acme) == ["unapproved_card_spending"]
        assert (
            f"{card.id} was charged 50.00 USD without" in details(acme)["unapproved_card_spending"]
        )

    def test_names_each_limit_that_it_exceeds(self, acme):
        card = new_card(acme, max_per_purchase=900, max_per_day=1500, max_purchases=1)
        force_capture(card, 1000)
        force_capture(card, 600)

        detail = details(acme)["mandate_over_limit"]
        assert "10.00 USD in one payment (limit 9.00 USD)" in detail
        assert f"16.00 USD on {database_now():%F} (limit 15.00 USD)" in detail
        assert "2 payments (limit 1)" in detail

    def test_is_paged_with_the_other_kinds(self, acme):
        for _ in range(2):
            force_capture(new_card(acme, max_total=100), 200)
        ids, cursor = [], ""

        while cursor is not None:
            page = acme.get(f"{{m}}/anomalies?limit=1{cursor and '&cursor='}{cursor}").json()
            ids, cursor = [*ids, page["data"][0]["id"]], page["next_cursor"]

        assert (ids, len(ids)) == ([anomaly["id"] for anomaly in anomalies(acme)], 4)

    def test_reappears_when_more_is_spent_after_staff_closed_it(self, acme):
        card = new_card(acme, max_total=100)
        force_capture(card, 200)
        finding = Finding.objects.get(merchant=acme.id, kind="mandate_over_limit")
        staff_of("finance").do(f"/admin/orders/finding/{finding.id}/close/", reason="Disputed")
        assert "mandate_over_limit" not in details(acme)

        force_capture(card, 300)

        assert "5.00 USD in total" in details(acme)["mandate_over_limit"]


class TestAnEarlierPeriod:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("limit", "days", "excess"),
        [
            ("max_per_week", ("2026-03-01", "2026-03-02"), None),
            ("max_per_week", ("2026-03-02", "2026-03-08"), "in the week from 2026-03-02"),
            ("max_per_month", ("2026-02-28", "2026-03-01"), None),
            ("max_per_month", ("2026-03-01", "2026-03-31"), "in the month from 2026-03-01"),
        ],
    )
    def test_is_checked_even_without_unchecked_money(self, acme, limit, days, excess):
        mandate = new_mandate(acme, **{limit: 100})
        for day in map(date.fromisoformat, days):
            MandateDay.objects.create(mandate_id=mandate, day=day, held=20, spent=40, purchases=1)

        assert open_findings(acme) == (["mandate_over_limit"] if excess else [])
        assert [f"1.20 USD {excess}" in text for text in details(acme).values()] == (
            [True] if excess else []
        )


class TestAChangedLimit:
    @pytest.mark.extended
    def test_is_exceeded_only_by_later_spending(self, acme):
        card = new_card(acme, max_per_month=10000, time_zone="America/Los_Angeles")
        earlier = {"day": date(2026, 3, 1), "held": 0, "spent": 9900, "purchases": 1}
        MandateDay.objects.create(mandate_id=card.mandate, **earlier)
        force_capture(card, 9000)

        limits = {"max_per_month": 5000, "max_per_purchase": 1000, "max_purchases": 1}
        assert set_limits(acme, card.mandate, **limits).status == 200

        assert "mandate_over_limit" not in open_findings(acme)
        force_capture(card, 100)
        detail = details(acme)["mandate_over_limit"]
        assert "91.00 USD in the month" in detail
        assert ("99.00" in detail, "in one payment" in detail) == (False, False)

    def test_does_not_hide_earlier_overspending(self, acme):
        mandate = new_mandate(acme, max_per_day=100, max_total=100)
        earlier = {"day": date(2026, 3, 1), "held": 0, "spent": 120, "purchases": 1}
        MandateDay.objects.create(mandate_id=mandate, **earlier)

        assert set_limits(acme, mandate, max_per_day=None, max_total=50).status == 200

        assert open_findings(acme) == ["mandate_over_limit"]
        detail = details(acme)["mandate_over_limit"]
        assert "1.20 USD on 2026-03-01 (limit 1.00 USD)" in detail
        assert "1.20 USD in total (limit 0.50 USD)" in detail


class TestACardWrite:
    def test_that_keeps_failing_is_a_finding_until_it_succeeds(self, acme, stripe):
        card = new_card(acme)
        stripe.fault("error_before", account=acme.account, method="POST", status=429, times=3)
        card.post("freeze")
        assert anomalies(acme) == []
        for _ in range(2):
            run_periodic_sync(acme)
            run_outbox(acme)

        assert "should be frozen" in details(acme)["card_write_failing"]
        run_periodic_sync(acme)
        run_outbox(acme)
        assert (card.statuses, anomalies(acme)) == (("frozen", "inactive"), [])

    def test_that_arrives_after_staff_failed_it_is_a_finding(self, acme, stripe):
        operation = unknown_operation(acme, stripe, "card_issue")
        acme.let_time_pass(90)
        fail_look_ups(acme, stripe)
        mark_failed(staff_of("finance"), operation.id)
        stripe.clear_faults()

        settle(
            operation.id,
            Outcome(result=Result.SUCCEEDED, reference="ic_1"),
            actor="system:test",
            now=database_now(),
        )

        assert "card creation as ic_1 after" in details(acme)["late_provider_write"]


class TestAnUnclaimedPayout:
    @pytest.mark.extended
    def test_is_overdue_only_after_paypal_should_have_returned_it(self, stripe):
        shop = open_shop("acme", handlers=("paypal",))
        shop.provider().configure(payout_status="UNCLAIMED")
        new_payee(shop).pay()
        shop.catch_up()

        shop.let_time_pass(29 * 86_400)
        assert anomalies(shop) == []
        shop.let_time_pass(4 * 86_400)
        assert list(details(shop)) == ["waiting_for_long"]

"""Reconciliation and restores with mandates, cards and payouts."""

from datetime import timedelta
from functools import partial

import pytest
import time_machine
from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.models import (
    Beneficiary,
    Card,
    Mandate,
    MandateDay,
    Merchant,
    Operation,
    Payout,
    Reservation,
)
from orders.payments.look_up import look_up
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.provider_schedule import reconcile_due_providers
from orders.reconciliation.record_reconciliation import record_reconciliation
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import after_restore, close_all
from tests.support.shops.shop import open_shop
from tests.support.spending.cards import IssuedCard, new_card, run_outbox
from tests.support.spending.mandates import change_mandate, new_mandate, purchase, read_mandate
from tests.support.spending.payouts import connect, new_payee
from tests.support.spending.spending_operations import unknown_operation

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def kinds(shop):
    return [anomaly["kind"] for anomaly in shop.get("{m}/anomalies").json()["data"]]


def spending_calls(shop, stripe):
    paths = [request["path"] for request in stripe.requests(account=shop.account)]
    assert paths
    return [path for path in paths if path.startswith(("/v1/issuing", "/v1/transfers"))]


def run_nightly(stripe):
    """Run the scheduled reconciliation now, and again when the current period is due."""
    run = partial(reconcile_due_providers, actor="system:test", time_limit=timedelta(minutes=1))
    run(now=timezone.now())
    stripe.shift_clock(86_400)
    with time_machine.travel(timezone.now() + timedelta(days=1)):
        run(now=timezone.now())


def delete_rows(shop, *models):
    """Delete a merchant's rows, as a restore from before the first of them does."""
    with transaction.atomic(), connection.cursor() as cursor:
        tables = [model._meta.db_table for model in models]
        for table in tables:
            cursor.execute(f"ALTER TABLE {table} DISABLE TRIGGER USER")
        for model in models:
            owner = "merchant" if hasattr(model, "merchant") else "mandate__merchant"
            model.objects.filter(**{owner: shop.id})._raw_delete("default")
        cursor.execute("SET CONSTRAINTS ALL IMMEDIATE")
        for table in tables:
            cursor.execute(f"ALTER TABLE {table} ENABLE TRIGGER USER")


def restore(shop, *options):
    """Pause only this merchant, run after_restore, and return its output."""
    close_all()
    others = Merchant.objects.exclude(id=shop.id)
    others.update(restored_since=None, compared_until=None, closed_at=None)
    output, error = after_restore(*options)
    assert error == "", output
    return output


class TestReconciliation:
    @pytest.mark.extended
    def test_makes_no_spending_call_for_a_merchant_without_cards_or_payouts(self, acme, stripe):
        acme.bought()
        purchase(acme, new_mandate(acme))

        assert reconciled(acme)[1] is False
        assert spending_calls(acme, stripe) == []

    @pytest.mark.extended
    def test_after_a_restore_lists_only_transfers_for_a_merchant_without_mandates(
        self, acme, stripe
    ):
        acme.bought()

        restore(acme)

        assert spending_calls(acme, stripe) == ["/v1/transfers"]

    @pytest.mark.extended
    @pytest.mark.parametrize("is_nightly", [False, True])
    def test_records_changes_that_no_webhook_reported(self, acme, stripe, is_nightly):
        payee = new_payee(acme)
        card = new_card(acme, payee.mandate)
        connect(acme).reverse(payee.pay().json()["reference"], amount=500)
        card.issuing.force_capture(card.reference, 700)

        run_nightly(stripe) if is_nightly else reconciled(acme)

        assert payee.payouts()[0]["amount_returned"] == 500
        assert payee.spent_and_held() == (3200, 0)
        assert kinds(acme) == ["unapproved_card_spending"]

    def test_fails_if_the_cards_cannot_be_listed(self, acme, stripe):
        new_card(acme)
        stripe.fault(
            "error_before", account=acme.account, path="/v1/issuing/*", status=500, times=None
        )

        assert "stopped after reading" in reconciled(acme)[0]

    def test_resolves_the_finding_of_a_payout_once_it_can_be_read(self, stripe):
        shop = open_shop("acme", handlers=("paypal",))
        new_payee(shop).pay()
        shop.catch_up()
        shop.provider().fault(
            "error_before", method="GET", path="/v1/payments/payouts/*", status=500
        )
        now, merchant = timezone.now(), Merchant.objects.get(id=shop.id)
        # A later period does not list the payout, so it is read on its own.
        period = {"begin": now + timedelta(hours=3), "end": now + timedelta(hours=4)}
        list(
            record_reconciliation(
                merchant=merchant,
                handler="paypal",
                **period,
                actor="system:test",
                counts=ReconciliationCounts(),
            )
        )
        assert kinds(shop) == ["not_compared"]

        reconciled(shop)

        assert kinds(shop) == []

    @pytest.mark.extended
    @pytest.mark.parametrize("column", ["held", "spent", "purchases"])
    def test_finds_sums_that_differ_from_the_reservations(self, acme, rival, column):
        mandate = new_mandate(acme)
        purchase(acme, mandate)
        MandateDay.objects.filter(mandate=mandate).update(**{column: F(column) + 1})

        output, needs_review = reconciled(acme)

        assert (f"LOOK mandate_sums_differ {mandate}" in output, needs_review) == (True, True)
        assert (kinds(acme), reconciled(rival)[1]) == (["mandate_sums_differ"], False)
        MandateDay.objects.filter(mandate=mandate).update(**{column: F(column) - 1})
        assert (reconciled(acme)[1], kinds(acme)) == (False, [])

    def test_checks_the_sums_every_night(self, acme, stripe):
        purchase(acme, new_mandate(acme))
        MandateDay.objects.filter(mandate__merchant=acme.id).delete()

        run_nightly(stripe)

        assert kinds(acme) == ["mandate_sums_differ"]


class TestAfterARestore:
    @pytest.mark.extended
    def test_lists_the_mandates_that_can_still_spend(self, acme):
        active, revoked = new_mandate(acme), new_mandate(acme)
        purchase(acme, active)
        change_mandate(acme, revoked, "revoke")

        output = restore(acme, "--keep-mandates")

        assert f"LOOK mandate_active {active}: Agent default has spent 35.00 USD" in output
        assert revoked not in output
        assert "1 mandates are active" in output
        assert read_mandate(acme, active)["status"] == "active"

    def test_can_suspend_them_before_the_merchant_reopens(self, acme):
        card = new_card(acme)

        output = restore(acme, "--suspend-mandates")
        run_outbox(acme)

        assert f"mandate_suspended {card.mandate}" in output
        assert purchase(acme, card.mandate).json()["code"] == "mandate_suspended"
        assert card.statuses == ("frozen", "inactive")

    @pytest.mark.extended
    def test_still_sends_a_closure_that_waits_behind_an_unknown_write(self, acme, stripe):
        freeze = unknown_operation(acme, stripe, "freeze")
        card = IssuedCard(acme, freeze.card_id, freeze.card.mandate_id)
        card.post("close")
        assert Operation.objects.get(card=card.id, type="close").status == "accepted"

        restore(acme)
        look_up(freeze.id, actor="system:test", now=timezone.now())
        run_outbox(acme)

        assert card.statuses == ("closed", "canceled")

    def test_reopens_a_merchant_with_mandates_and_no_issuing(self, acme, stripe):
        new_mandate(acme)
        stripe.fault(
            "error_before", account=acme.account, path="/v1/issuing/*", status=403, times=None
        )

        output = restore(acme)

        assert ("cards_not_read" in output, kinds(acme)) == (True, [])

    @pytest.mark.extended
    def test_finds_a_payout_that_was_lost_with_the_merchants_only_mandate(self, acme):
        transfer = new_payee(acme).pay().json()["reference"]
        delete_rows(
            acme, Reservation, MandateDay, Operation, Payout, Mandate, Beneficiary, OutboxEvent
        )

        assert f"LOOK orphan_payout {transfer}" in restore(acme)

    def test_finds_a_lost_payout_and_a_lost_card(self, acme):
        payee = new_payee(acme)
        transfer = payee.pay().json()["reference"]
        card = new_card(acme, payee.mandate)
        card.issuing.force_capture(reference := card.reference, 700)
        delete_rows(
            acme, Reservation, MandateDay, Operation, Payout, Card, IdempotencyRecord, OutboxEvent
        )

        output = restore(acme)

        assert f"LOOK orphan_payout {transfer}" in output
        assert f"LOOK spending_differs {reference}" in output
        assert sorted(kinds(acme)) == ["orphan_payout", "spending_differs"]

"""reconcile_provider: begins at the provider's list, and tells what nobody else would find."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from io import StringIO

import pytest
import requests
from django.core.management import CommandError, call_command
from django.db import transaction

from orders.models import Operation, Order
from orders.purchases.verdicts import Verdict, checkout_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import charge_at
from tests.patience import PATIENCE
from tests.shop import Shop, new_key
from tests.threads import Threads

pytestmark = pytest.mark.slow


def reconciled(shop: Shop, date: str = "") -> tuple[str, bool]:
    """Run the command for today, and return what it said and whether a person must look."""
    out = StringIO()
    day = date or datetime.now(UTC).date().isoformat()
    try:
        call_command("reconcile_provider", shop.id, date=day, stdout=out)
    except CommandError as error:
        return f"{out.getvalue()}{error}", True
    return out.getvalue(), False


def verdict_of(order_id: str) -> Verdict:
    """Return what is known of the charges for an order's checkout."""
    return checkout_verdict(Order.objects.get(id=order_id).checkout)


class TestReconcilingWithTheProvider:
    def test_finds_nothing_where_all_is_known(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.ask(acme.bought(), "refund", {"amount": 1000})
        acme.ask(acme.bought(capture="manual"), "void")
        acme.bought(capture="manual")

        said, look = reconciled(acme)

        assert not look
        assert said.splitlines() == ["3 payments read, 3 of them made through Sarvex; 0 to review"]

    def test_needs_nobody_for_a_refund_that_the_bank_has_yet_to_confirm(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.ask(order_id, "refund", {"amount": 1000}).status == 202

        said, look = reconciled(acme)

        assert not look, said

    def test_leaves_the_merchants_other_business_alone(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        charge_at(stripe, acme)

        said, look = reconciled(acme)

        assert not look
        assert said.startswith("1 payments read, 0 of them")

    @pytest.mark.fast
    def test_tells_a_charge_of_ours_that_is_not_in_the_database(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        made = charge_at(stripe, acme, sarvex_operation="op_lost")

        said, look = reconciled(acme)

        assert look
        assert f"LOOK orphan_charge {made} op_lost" in said

    def test_leaves_the_payments_of_others_with_the_same_account_alone(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        rival.charge_through(acme.account)
        acme.bought()
        rival.bought()
        charge_at(stripe, acme, sarvex_operation="op_elsewhere", sarvex_merchant="elsewhere")

        for shop in (acme, rival):
            report, needs_person = reconciled(shop)

            assert not needs_person
            assert report.splitlines() == [
                "3 payments read, 1 of them made through Sarvex; 0 to review"
            ]

    def test_tells_a_charge_that_was_taken_for_not_made_and_keeps_hold_of_it(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_card_visa_chargeDeclined")
        operation = acme.operations(idempotency_key=key)[0]
        made = charge_at(stripe, acme, sarvex_operation=operation["id"])

        said, look = reconciled(acme)

        assert look
        assert f"LOOK charge_without_order {made} {operation['id']}" in said
        assert Operation.objects.get(id=operation["id"]).contradicted_by == made
        kinds = [one["kind"] for one in acme.get("{m}/anomalies").json()["data"]]
        assert "charge_without_order" in kinds

    @pytest.mark.fast
    def test_takes_over_what_no_event_told_of(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.dashboard_refund(payment, 1000, account=acme.account)

        said, look = reconciled(acme)

        assert not look
        assert f"mended order_differed {payment} {order_id}" in said
        assert acme.order(order_id)["amount_refunded_externally"] == 1000
        assert "order_differed" not in reconciled(acme)[0]

    def test_takes_over_a_dispute_of_the_same_day(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)

        said, look = reconciled(acme)

        assert not look, said
        assert acme.order(order_id)["amount_disputed"] == 3500

    def test_takes_over_what_went_back_of_a_payment_of_another_day(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, disputed = acme.bought(), acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.shift_clock(3 * 86_400)
        stripe.dashboard_refund(payment, 1000, account=acme.account)
        stripe.dispute(acme.order(disputed)["payment"]["reference"], account=acme.account)
        day = (datetime.now(UTC) + timedelta(days=3)).date().isoformat()

        said, look = reconciled(acme, day)

        assert not look
        assert f"mended order_differed {payment} {order_id}" in said
        assert acme.order(order_id)["amount_refunded_externally"] == 1000
        assert acme.order(disputed)["amount_disputed"] == 3500
        assert "order_differed" not in reconciled(acme, day)[0]

    def test_takes_over_what_became_later_of_money_that_was_reserved_or_sent_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        lapsed, taken = acme.bought(capture="manual"), acme.bought(capture="manual")
        refunded = acme.bought()
        refund = acme.ask(refunded, "refund", {"amount": 1000}).json()["reference"]
        stripe.shift_clock(3 * 86_400)
        stripe.expire(acme.order(lapsed)["payment"]["reference"])
        path = f"/v1/payment_intents/{acme.order(taken)['payment']['reference']}/capture"
        requests.post(f"{stripe.base_url}{path}", auth=(acme.account, ""), timeout=PATIENCE)
        stripe.end_refund(refund, "failed")
        day = (datetime.now(UTC) + timedelta(days=3)).date().isoformat()

        said, look = reconciled(acme, day)

        assert not look, said
        assert acme.order(lapsed)["payment"]["status"] == "voided"
        assert acme.order(taken)["payment"]["status"] == "captured"
        assert acme.order(refunded)["amount_refunded"] == 0
        assert "order_differed" not in reconciled(acme, day)[0]

    def test_compares_all_else_with_a_key_that_may_not_read_events(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        stripe.dashboard_refund(acme.order(order_id)["payment"]["reference"], account=acme.account)
        stripe.fault(
            "error_before", account=acme.account, path="/v1/events", status=403, times=None
        )

        said, look = reconciled(acme)

        assert not look, said
        assert acme.order(order_id)["status"] == "refunded"

    def test_tells_a_second_charge_under_the_name_of_one(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        operation = acme.operations(order_id=order_id)[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])

        said, look = reconciled(acme)

        assert look
        assert f"LOOK second_charge {second} {operation['id']}" in said
        kinds = [one["kind"] for one in acme.get("{m}/anomalies").json()["data"]]
        assert kinds == ["two_charges_for_one_checkout"]

    def test_is_done_with_a_second_charge_once_its_money_is_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        first = acme.order(order_id)["payment"]["reference"]
        operation = acme.operations(order_id=order_id)[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])
        acme.hear_all(stripe, "payment_intent.succeeded")
        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        charged_twice = verdict_of(order_id)

        stripe.dashboard_refund(second, 1000, account=acme.account)
        acme.hear_all(stripe)
        in_part = acme.get("{m}/anomalies").json()["data"]
        stripe.dashboard_refund(second, account=acme.account)
        acme.hear_all(stripe)

        assert f"{first} and {second}" in anomaly["detail"]
        assert charged_twice.verdict == "more_than_once"
        assert f"the provider took {first} and {second}" in charged_twice.sentence
        assert in_part == [anomaly]
        assert acme.get("{m}/anomalies").json()["data"] == []
        assert verdict_of(order_id).verdict == "once"
        assert f"{second} was also charged, and returned" in verdict_of(order_id).sentence
        assert not reconciled(acme)[1]
        assert acme.order(order_id)["amount_refunded"] == 0

    def test_is_done_with_a_second_charge_that_was_refunded_before_anybody_heard_of_it(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        operation = acme.operations(order_id=acme.bought())[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])
        stripe.dashboard_refund(second, account=acme.account)

        said, look = reconciled(acme)

        assert not look, said
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_takes_back_that_a_second_charge_is_over_when_its_refund_fails(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        operation = acme.operations(order_id=acme.bought())[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])
        assert reconciled(acme)[1]
        refund = stripe.dashboard_refund(second, account=acme.account)
        over = reconciled(acme)
        stripe.end_refund(refund["id"], "failed")

        said, look = reconciled(acme)

        assert not over[1], over
        assert look
        assert f"LOOK second_charge {second}" in said
        assert len(acme.get("{m}/anomalies").json()["data"]) == 1

    def test_goes_on_after_a_payment_that_could_not_be_compared(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """Its row is locked by somebody for longer than anybody may wait for a lock."""
        others, stuck = acme.bought(), acme.bought()
        payments = [acme.order(one)["payment"]["reference"] for one in (others, stuck)]
        for payment in payments:
            stripe.dashboard_refund(payment, 1000, account=acme.account)

        with Threads(1) as pool, transaction.atomic():
            Order.objects.select_for_update().get(id=stuck)
            said, look = pool.submit(reconciled, acme).result(PATIENCE)

        assert look
        assert f"LOOK not_compared {payments[1]}" in said
        assert f"mended order_differed {payments[0]} {others}" in said

    def test_looks_up_what_is_still_open(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_sandbox_drop_after")

        said, look = reconciled(acme)

        assert not look
        assert "mended outcome_was_unknown" in said
        assert acme.operations(idempotency_key=key)[0]["status"] == "succeeded"

    def test_tells_when_the_account_is_another_one(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        noon = datetime.now(UTC).replace(hour=12)
        Operation.objects.filter(order_id=order_id).update(created_at=noon, submitted_at=noon)
        acme.charge_through("sk_test_another")

        said, look = reconciled(acme)

        assert look
        assert "LOOK not_at_the_provider" in said
        assert order_id in said

    def test_says_how_far_it_came_when_the_list_ends_early(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stripe.fault("error_before", account=acme.account, method="GET", status=500)

        said, look = reconciled(acme)

        assert look
        assert said == "Stripe's list could not be read: 500; stopped after reading 0 payments"

    @pytest.mark.parametrize(
        ("arguments", "said"),
        [
            (("nobody",), "merchant nobody does not exist"),
            (("acme", "--date", "1.2.2026"), "--date 1.2.2026: use the format 2026-01-31"),
        ],
    )
    def test_refuses_what_it_cannot_understand(
        self, acme: Shop, arguments: tuple[str, ...], said: str
    ) -> None:
        named = [acme.id if one == "acme" else one for one in arguments]
        with pytest.raises(CommandError, match=said):
            call_command("reconcile_provider", *named, stdout=StringIO())

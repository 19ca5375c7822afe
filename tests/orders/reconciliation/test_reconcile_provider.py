"""reconcile_provider reads the provider's lists and reports discrepancies."""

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
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


def reconciled(shop: Shop, date: str = "") -> tuple[str, bool]:
    """Run the command, by default for today. Return its output and whether it needs review."""
    out = StringIO()
    day = date or datetime.now(UTC).date().isoformat()
    try:
        call_command("reconcile_provider", shop.id, date=day, stdout=out)
    except CommandError as error:
        return f"{out.getvalue()}{error}", True
    return out.getvalue(), False


def verdict_of(order_id: str) -> Verdict:
    """Return the verdict on the charges of an order's checkout."""
    return checkout_verdict(Order.objects.get(id=order_id).checkout)


class TestReconcilingWithTheProvider:
    @pytest.mark.extended
    def test_finds_nothing_if_the_records_match(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.order_action(acme.bought(), "refund", {"amount": 1000})
        acme.order_action(acme.bought(capture="manual"), "void")
        acme.bought(capture="manual")

        report, needs_review = reconciled(acme)

        assert not needs_review
        assert report.splitlines() == [
            "3 payments read, 3 of them made through Sarvex; 0 to review"
        ]

    @pytest.mark.extended
    def test_needs_no_review_for_a_pending_refund(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.order_action(order_id, "refund", {"amount": 1000}).status == 202

        report, needs_review = reconciled(acme)

        assert not needs_review, report

    def test_ignores_payments_made_outside_sarvex(self, acme: Shop, stripe: SandboxControl) -> None:
        charge_at(stripe, acme)

        report, needs_review = reconciled(acme)

        assert not needs_review
        assert report.startswith("1 payments read, 0 of them")

    @pytest.mark.fast
    def test_reports_a_sarvex_charge_that_is_not_in_the_database(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        payment = charge_at(stripe, acme, sarvex_operation="op_lost")

        report, needs_review = reconciled(acme)

        assert needs_review
        assert f"LOOK orphan_charge {payment} op_lost" in report

    def test_ignores_other_merchants_payments_in_the_same_account(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        rival.set_stripe_key(acme.account)
        acme.bought()
        rival.bought()
        charge_at(stripe, acme, sarvex_operation="op_elsewhere", sarvex_merchant="elsewhere")

        for shop in (acme, rival):
            report, needs_review = reconciled(shop)

            assert not needs_review
            assert report.splitlines() == [
                "3 payments read, 1 of them made through Sarvex; 0 to review"
            ]

    @pytest.mark.extended
    def test_reports_and_holds_a_charge_that_was_recorded_as_declined(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_card_visa_chargeDeclined")
        operation = acme.operations(idempotency_key=key)[0]
        payment = charge_at(stripe, acme, sarvex_operation=operation["id"])

        report, needs_review = reconciled(acme)

        assert needs_review
        assert f"LOOK charge_without_order {payment} {operation['id']}" in report
        assert Operation.objects.get(id=operation["id"]).contradicted_by == payment
        kinds = [anomaly["kind"] for anomaly in acme.get("{m}/anomalies").json()["data"]]
        assert "charge_without_order" in kinds

    @pytest.mark.extended
    def test_syncs_changes_that_no_event_reported(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.dashboard_refund(payment, 1000, account=acme.account)

        report, needs_review = reconciled(acme)

        assert not needs_review
        assert f"mended order_differed {payment} {order_id}" in report
        assert acme.order(order_id)["amount_refunded_externally"] == 1000
        assert "order_differed" not in reconciled(acme)[0]

    @pytest.mark.extended
    def test_syncs_a_dispute_of_the_same_day(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)

        report, needs_review = reconciled(acme)

        assert not needs_review, report
        assert acme.order(order_id)["amount_disputed"] == 3500

    @pytest.mark.extended
    def test_syncs_refunds_and_disputes_of_another_days_payment(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, disputed = acme.bought(), acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.shift_clock(3 * 86_400)
        stripe.dashboard_refund(payment, 1000, account=acme.account)
        stripe.dispute(acme.order(disputed)["payment"]["reference"], account=acme.account)
        day = (datetime.now(UTC) + timedelta(days=3)).date().isoformat()

        report, needs_review = reconciled(acme, day)

        assert not needs_review
        assert f"mended order_differed {payment} {order_id}" in report
        assert acme.order(order_id)["amount_refunded_externally"] == 1000
        assert acme.order(disputed)["amount_disputed"] == 3500
        assert "order_differed" not in reconciled(acme, day)[0]

    @pytest.mark.extended
    def test_syncs_later_changes_to_authorisations_and_refunds(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        lapsed, captured = acme.bought(capture="manual"), acme.bought(capture="manual")
        refunded = acme.bought()
        refund = acme.order_action(refunded, "refund", {"amount": 1000}).json()["reference"]
        stripe.shift_clock(3 * 86_400)
        stripe.expire(acme.order(lapsed)["payment"]["reference"])
        path = f"/v1/payment_intents/{acme.order(captured)['payment']['reference']}/capture"
        requests.post(f"{stripe.base_url}{path}", auth=(acme.account, ""), timeout=TEST_TIMEOUT)
        stripe.end_refund(refund, "failed")
        day = (datetime.now(UTC) + timedelta(days=3)).date().isoformat()

        report, needs_review = reconciled(acme, day)

        assert not needs_review, report
        assert acme.order(lapsed)["payment"]["status"] == "voided"
        assert acme.order(captured)["payment"]["status"] == "captured"
        assert acme.order(refunded)["amount_refunded"] == 0
        assert "order_differed" not in reconciled(acme, day)[0]

    def test_still_reconciles_payments_if_the_key_cannot_read_events(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        stripe.dashboard_refund(acme.order(order_id)["payment"]["reference"], account=acme.account)
        stripe.fault(
            "error_before", account=acme.account, path="/v1/events", status=403, times=None
        )

        report, needs_review = reconciled(acme)

        assert not needs_review, report
        assert acme.order(order_id)["status"] == "refunded"

    def test_reports_a_second_charge_for_one_operation(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        operation = acme.operations(order_id=order_id)[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])

        report, needs_review = reconciled(acme)

        assert needs_review
        assert f"LOOK second_charge {second} {operation['id']}" in report
        kinds = [anomaly["kind"] for anomaly in acme.get("{m}/anomalies").json()["data"]]
        assert kinds == ["two_charges_for_one_checkout"]

    def test_resolves_a_second_charge_once_it_is_refunded(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        first = acme.order(order_id)["payment"]["reference"]
        operation = acme.operations(order_id=order_id)[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])
        acme.post_events(stripe, "payment_intent.succeeded")
        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        charged_twice = verdict_of(order_id)

        stripe.dashboard_refund(second, 1000, account=acme.account)
        acme.post_events(stripe)
        after_partial_refund = acme.get("{m}/anomalies").json()["data"]
        stripe.dashboard_refund(second, account=acme.account)
        acme.post_events(stripe)

        assert f"{first} and {second}" in anomaly["detail"]
        assert charged_twice.verdict == "more_than_once"
        assert f"the provider took {first} and {second}" in charged_twice.sentence
        assert after_partial_refund == [anomaly]
        assert acme.get("{m}/anomalies").json()["data"] == []
        assert verdict_of(order_id).verdict == "once"
        assert f"{second} was also charged, and returned" in verdict_of(order_id).sentence
        assert not reconciled(acme)[1]
        assert acme.order(order_id)["amount_refunded"] == 0

    def test_resolves_a_second_charge_that_was_refunded_before_it_was_found(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        operation = acme.operations(order_id=acme.bought())[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])
        stripe.dashboard_refund(second, account=acme.account)

        report, needs_review = reconciled(acme)

        assert not needs_review, report
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_reopens_a_second_charge_if_its_refund_fails(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        operation = acme.operations(order_id=acme.bought())[0]
        second = charge_at(stripe, acme, sarvex_operation=operation["id"])
        assert reconciled(acme)[1]
        refund = stripe.dashboard_refund(second, account=acme.account)
        after_refund = reconciled(acme)
        stripe.end_refund(refund["id"], "failed")

        report, needs_review = reconciled(acme)

        assert not after_refund[1], after_refund
        assert needs_review
        assert f"LOOK second_charge {second}" in report
        assert len(acme.get("{m}/anomalies").json()["data"]) == 1

    @pytest.mark.extended
    def test_continues_after_a_payment_that_cannot_be_reconciled(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """Another transaction holds the row for longer than the lock timeout."""
        unlocked, locked = acme.bought(), acme.bought()
        payments = [acme.order(order_id)["payment"]["reference"] for order_id in (unlocked, locked)]
        for payment in payments:
            stripe.dashboard_refund(payment, 1000, account=acme.account)

        with Threads(1) as pool, transaction.atomic():
            Order.objects.select_for_update().get(id=locked)
            report, needs_review = pool.submit(reconciled, acme).result(TEST_TIMEOUT)

        assert needs_review
        assert f"LOOK not_compared {payments[1]}" in report
        assert f"mended order_differed {payments[0]} {unlocked}" in report

    @pytest.mark.extended
    def test_looks_up_unresolved_operations(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_sandbox_drop_after")

        report, needs_review = reconciled(acme)

        assert not needs_review
        assert "mended outcome_was_unknown" in report
        assert acme.operations(idempotency_key=key)[0]["status"] == "succeeded"

    def test_reports_an_account_mismatch(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        noon = datetime.now(UTC).replace(hour=12)
        Operation.objects.filter(order_id=order_id).update(created_at=noon, submitted_at=noon)
        acme.set_stripe_key("sk_test_another")

        report, needs_review = reconciled(acme)

        assert needs_review
        assert "LOOK not_at_the_provider" in report
        assert order_id in report

    def test_reports_its_progress_if_listing_fails(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stripe.fault("error_before", account=acme.account, method="GET", status=500)

        report, needs_review = reconciled(acme)

        assert needs_review
        assert report == "Stripe's list could not be read: 500; stopped after reading 0 payments"

    @pytest.mark.parametrize(
        ("arguments", "message"),
        [
            (("nobody",), "merchant nobody does not exist"),
            (("acme", "--date", "1.2.2026"), "--date 1.2.2026: use the format 2026-01-31"),
        ],
    )
    def test_rejects_invalid_arguments(
        self, acme: Shop, arguments: tuple[str, ...], message: str
    ) -> None:
        command_arguments = [acme.id if argument == "acme" else argument for argument in arguments]
        with pytest.raises(CommandError, match=message):
            call_command("reconcile_provider", *command_arguments, stdout=StringIO())

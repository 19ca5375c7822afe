"""Verdicts never treat a missing row, order or response as proof that no money moved."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest
import stripe as sdk

from idempotency import request_log
from orders.clock import database_now
from orders.models import CheckoutSession, Merchant, Operation, Order
from orders.purchases import request_status
from orders.purchases.purchase_facts import states_of_orders
from orders.purchases.request_status import get_request_status
from orders.purchases.verdicts import buyer_verdict, checkout_verdict, key_verdict
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import backdate_responses
from tests.orders.admin.test_manual_resolution import (
    EVIDENCE,
    fail_look_ups,
    resolve_path,
    unknown_operation,
)
from tests.orders.api.late_money import deliver
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import lose_purchase
from tests.support.shops.shop import Shop, new_key, open_shop
from tests.support.shops.users import staff_of

pytestmark = pytest.mark.slow

UNKNOWN = "pm_sandbox_drop_before"


def verdict_of(checkout_id: str) -> Any:
    return checkout_verdict(CheckoutSession.objects.get(id=checkout_id))


def settle(operation: dict[str, Any], verdict: str) -> None:
    """Resolve an operation manually as finance staff."""
    page = resolve_path(operation)
    staff_of("finance").do(page, verdict=verdict, reference="", reason=EVIDENCE)


class TestAVerdict:
    def test_lost_purchase_includes_a_second_unresolved_charge(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        payment = acme.complete(checkout, new_key()).json()["payment"]["reference"]
        lose_purchase(checkout)
        assert acme.complete(checkout, new_key(), UNKNOWN).status == 202
        reconciled(acme)

        verdict = verdict_of(checkout)

        assert verdict.verdict == "not_known"
        assert payment in verdict.sentence
        assert "may have moved money" in verdict.sentence

    @pytest.mark.extended
    def test_reused_key_includes_all_of_its_operations(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        other, key = acme.bought(), new_key()
        acme.complete(acme.checkout(), key)
        backdate_responses(timedelta(hours=25), merchant=acme.id)
        stripe.fault("drop_before", account=acme.account, method="POST")
        assert acme.order_action(other, "refund", {"amount": 500}, key=key).status == 202

        assert key_verdict(acme.id, key).verdict == "not_known"

    def test_merchant_order_includes_a_payment_without_an_order(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("parts", order_payments="many")
        first, second = (
            shop.checkout(metadata={"merchant_order_id": "A-2"}, tax_amount=tax) for tax in (0, 1)
        )
        shop.complete(first, new_key())
        assert verdict_of(first).verdict == "once"
        shop.complete(second, new_key(), UNKNOWN)

        verdict = verdict_of(first)

        assert verdict.verdict == "not_known"
        assert second in verdict.sentence

    def test_matches_the_buyer_given_at_payment(self, acme: Shop, stripe: SandboxControl) -> None:
        buyer = {"email": "zoe@example.com"}
        response = acme.complete(acme.checkout(), new_key(), buyer=buyer)
        unknown = acme.complete(acme.checkout(), new_key(), UNKNOWN, buyer=buyer).json()

        verdict = buyer_verdict(Order.objects.get(id=response.json()["order_id"]))

        assert verdict.verdict == "not_known"
        assert unknown["id"] in verdict.sentence

    @pytest.mark.extended
    def test_failed_refund_does_not_clear_a_duplicate(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        buyer = {"email": "zoe@example.com"}
        first, second = acme.bought(buyer=buyer), acme.bought(buyer=buyer)
        refund = acme.order_action(first, "refund").json()["reference"]
        assert buyer_verdict(Order.objects.get(id=second)).verdict == "alone"
        stripe.end_refund(refund, "failed")
        acme.post_events(stripe)

        assert buyer_verdict(Order.objects.get(id=second)).verdict == "likely_duplicates"

    @pytest.mark.extended
    def test_reports_a_capture_after_an_incorrectly_resolved_void(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "void", capture="manual")
        fail_look_ups(acme, stripe)
        settle(operation, "succeeded")
        stripe.clear_faults()
        payment = acme.order(order_id)["payment"]["reference"]
        client = sdk.StripeClient(acme.account, base_addresses={"api": stripe.base_url})
        client.v1.payment_intents.capture(payment)
        acme.post_events(stripe, "payment_intent.succeeded")

        order = Order.objects.get(id=order_id)
        verdict = get_request_status(order_id, merchant_id=acme.id)

        assert order.status == "cancelled"
        assert verdict.verdict == "once"
        for sentence in (verdict.headline, *verdict.sentences):
            assert "othing was taken" not in sentence
            assert "o money was taken" not in sentence
        assert "35.00 USD captured" in verdict.sentences[-2]
        assert states_of_orders([order])[order.id].tone == "bad"

    @pytest.mark.extended
    def test_names_an_order_recovered_under_another_key(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        fail_look_ups(acme, stripe)
        settle(operation, "failed")
        stripe.clear_faults()
        acme.post_events(stripe, "payment_intent.succeeded")
        deliver(acme, key)
        [order] = acme.orders(checkout_session_id=checkout)

        verdict = get_request_status(key, merchant_id=acme.id)

        assert f"for order {order['order_id']}" in verdict.headline
        assert verdict.order is not None
        key_status = acme.get(f"{{m}}/idempotency-keys/{key}").json()
        assert key_status["order_id"] == order["order_id"]


class TestAKeyThatChargedNothing:
    @pytest.mark.extended
    def test_reports_an_unknown_outcome_under_another_key(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key, "pm_card_chargeDeclined")
        assert get_request_status(key, merchant_id=acme.id).verdict == "not_at_all"
        acme.complete(checkout, new_key(), UNKNOWN)

        verdict = get_request_status(key, merchant_id=acme.id)

        assert verdict.verdict == "not_known"
        assert "may have moved money" in verdict.headline
        assert "the provider declined the charge" in verdict.sentences[0]


class TestAKeyThatChargedOnce:
    def test_reports_a_second_charge_under_another_key(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        lost_payment = acme.complete(checkout, new_key()).json()["payment"]["reference"]
        lose_purchase(checkout)
        recorded_payment = acme.complete(checkout, key).json()["payment"]["reference"]
        reconciled(acme)

        for name in (key, recorded_payment):
            verdict = get_request_status(name, merchant_id=acme.id)

            assert verdict.verdict == "more_than_once"
            assert lost_payment in verdict.headline


class TestBuyerWithManyPurchases:
    def test_warns_that_results_are_incomplete(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(request_status, "MAX_PURCHASES", 2)
        buyer = {"email": f"{new_key()}@example.com"}
        for _ in range(2):
            acme.checkout(buyer=buyer)
        assert (
            request_status.TOO_MANY_MATCHES
            not in get_request_status(buyer["email"], merchant_id=acme.id).sentences
        )

        acme.checkout(buyer=buyer)

        assert (
            request_status.TOO_MANY_MATCHES
            in get_request_status(buyer["email"], merchant_id=acme.id).sentences
        )


class TestRejectedKey:
    def test_finds_the_checkout_of_the_rejected_request(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, new_key(), UNKNOWN)
        assert acme.complete(checkout, key).status == 409
        request_log.flush_and_wait()

        verdict = get_request_status(key, merchant_id=acme.id)

        assert "may have moved money" in verdict.headline
        assert verdict.checkout is not None
        assert verdict.checkout.id == checkout


class TestACheckout:
    def test_shows_the_successful_charge_despite_clock_skew(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        declined = acme.complete(checkout, new_key(), "pm_card_chargeDeclined").json()
        order = acme.complete(checkout, new_key()).json()
        ahead = Operation.objects.get(id=declined["operation"]["id"])
        Operation.objects.filter(id=ahead.id).update(
            created_at=ahead.created_at + timedelta(minutes=1)
        )

        session = acme.get(f"/checkout/{checkout}", role="agent").json()

        assert (session["status"], session["order_id"]) == ("completed", order["order_id"])


class TestAVerdictAfterARestore:
    def test_includes_the_buyers_lost_purchase(self, acme: Shop, stripe: SandboxControl) -> None:
        buyer = {"email": "zoe@example.com"}
        order = Order.objects.get(id=acme.bought(buyer=buyer))
        other = acme.checkout(buyer=buyer)
        payment = acme.complete(other, new_key()).json()["payment"]["reference"]
        acme.bought(buyer={"email": "yan@example.com"})
        lose_purchase(other)
        reconciled(acme)

        verdict = buyer_verdict(order)

        assert verdict.verdict == "not_known"
        assert payment in verdict.sentence

    @pytest.mark.extended
    def test_is_unknown_until_the_gap_is_reconciled(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(buyer={"email": "zoe@example.com"}), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST")
        assert acme.order_action(order_id, "refund", key=key).status == 503
        closed = Merchant.objects.filter(id=acme.id)

        for since, verdict in ((None, "not_at_all"), (database_now(), "not_known")):
            closed.update(restored_since=since, compared_until=since, closed_at=since)
            assert get_request_status(key, merchant_id=acme.id).verdict == verdict
            buyer_result = buyer_verdict(Order.objects.get(id=order_id)).verdict
            assert buyer_result == ("not_known" if since else "alone")

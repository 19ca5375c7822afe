"""Stripe-specific states and errors of captures, voids and refunds."""

from __future__ import annotations

import pytest

from orders.handlers.base import Result
from orders.handlers.stripe import StripeHandler
from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from tests.orders.handlers.calls import HandlerCall
from tests.orders.handlers.providers import Provider

pytestmark = pytest.mark.slow


class TestExpiredAuthorisation:
    def test_declines_a_capture_before_stripe_cancels_the_intent(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "capture")
        stripe.expire(call.payment, canceled=False)

        outcome = call.send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "authorization_gone")
        assert outcome.decline_code == "charge_expired_for_capture"
        assert outcome.reference == call.payment

    def test_reports_the_cancellation_reason(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "capture")
        stripe.expire(call.payment)

        assert call.send().decline_code == "automatic"

    def test_can_still_be_voided(self, stripe_provider: Provider, stripe: SandboxControl) -> None:
        call = HandlerCall(stripe_provider, "void")
        stripe.expire(call.payment)

        assert call.send().result is Result.SUCCEEDED

    def test_capture_is_unknown_if_the_read_after_the_error_fails(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "capture")
        stripe.expire(call.payment, canceled=False)
        with stripe_provider.failing("dropped_before", on_read=True):
            outcome = call.send()

        assert (outcome.result, outcome.code) == (Result.UNKNOWN, "no_answer")


class TestACapture:
    def test_preserves_the_charges_metadata(self, stripe_provider: Provider) -> None:
        charge = HandlerCall(stripe_provider, "charge")
        held = charge.send(capture=False)

        HandlerCall(stripe_provider, "capture", payment=held.reference).send()

        found = charge.look_up()
        assert (found.result, found.reference) == (Result.SUCCEEDED, held.reference)

    def test_is_declined_above_the_authorised_amount(self, stripe_provider: Provider) -> None:
        outcome = HandlerCall(stripe_provider, "capture", amount=3501).send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "amount_too_large")
        assert stripe_provider.times("capture") == 0

    def test_reports_an_earlier_capture_of_a_smaller_amount(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "capture")
        HandlerCall(stripe_provider, "capture", payment=call.payment, amount=3000).send()

        outcome = call.send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "already_captured")
        assert (outcome.amount, outcome.captured_amount) == (3500, 3000)


class TestStateConflict:
    """Stripe's errors about a payment's state, which do not always include the payment."""

    def inject_error(self, stripe_provider: Provider, code: str) -> None:
        stripe_provider.control.fault(
            "error_before",
            account=stripe_provider.shop.account,
            method="POST",
            status=400,
            type="invalid_request_error",
            code=code,
        )

    @pytest.mark.parametrize("code", ["payment_intent_unexpected_state", "charge_already_captured"])
    def test_is_a_success_if_the_payment_is_already_captured(
        self, stripe_provider: Provider, code: str
    ) -> None:
        call = HandlerCall(stripe_provider, "capture")
        call.send()
        self.inject_error(stripe_provider, code)

        again = call.send()

        assert (again.result, again.captured_amount) == (Result.SUCCEEDED, 3500)

    def test_is_a_decline_if_the_authorisation_has_expired(self, stripe_provider: Provider) -> None:
        call = HandlerCall(stripe_provider, "capture")
        stripe_provider.simulator.expire(call.payment)
        self.inject_error(stripe_provider, "charge_expired_for_capture")

        assert call.send().decline_code == "automatic"

    @pytest.mark.parametrize("kind", ["capture", "void"])
    def test_is_unknown_if_the_payment_contradicts_the_error(
        self, stripe_provider: Provider, kind: str
    ) -> None:
        call = HandlerCall(stripe_provider, kind)
        self.inject_error(stripe_provider, "payment_intent_unexpected_state")

        outcome = call.send()

        assert (outcome.result, outcome.code) == (Result.UNKNOWN, "intent_requires_capture")
        assert stripe_provider.times(kind) == 0

    def test_needs_no_read_if_the_error_includes_the_payment(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "capture")
        HandlerCall(stripe_provider, "capture", payment=call.payment).send()
        before = len(stripe.requests(account=stripe_provider.shop.account))

        assert call.send().result is Result.SUCCEEDED
        assert len(stripe.requests(account=stripe_provider.shop.account)) == before + 1


class TestARefund:
    def test_late_failure_reports_the_banks_reason(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "refund")
        sent = call.send()
        stripe.end_refund(sent.reference, "failed", failure_reason="expired_or_canceled_card")

        looked_up = call.look_up(sent.reference)

        assert sent.result is Result.SUCCEEDED
        assert (looked_up.result, looked_up.code) == (Result.DECLINED, "expired_or_canceled_card")

    def test_is_declined_if_canceled(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "refund")
        sent = call.send()
        stripe.end_refund(sent.reference, "canceled")

        looked_up = call.look_up()

        assert (looked_up.result, looked_up.code) == (Result.DECLINED, "refund_canceled")

    def test_is_pending_if_it_requires_action(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "refund")
        stripe.end_refund(call.send().reference, "requires_action")

        assert call.look_up().code == "refund_pending"

    def test_is_found_on_the_second_page(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "refund", amount=100)
        sent = call.send()
        for _ in range(100):
            stripe.dashboard_refund(call.payment, 1)

        snapshot = stripe_provider.handler.read_payment(call.payment)

        assert call.look_up() == sent
        assert snapshot is not None
        assert len(snapshot.reversals) == 101

    def test_is_not_confused_with_another_refund_of_the_payment(
        self, stripe_provider: Provider
    ) -> None:
        sent = HandlerCall(stripe_provider, "refund", amount=100)
        sent.send()
        unsent = HandlerCall(stripe_provider, "refund", amount=100, payment=sent.payment)

        assert unsent.look_up().result is Result.NOT_SENT


class TestWithoutCredentials:
    def test_sends_nothing_and_look_ups_are_unknown(self, stripe_provider: Provider) -> None:
        call = HandlerCall(stripe_provider, "refund")
        keyless_handler = StripeHandler(Merchant(id="nobody"))

        class Keyless(Provider):
            handler = keyless_handler

        call.provider = Keyless(stripe_provider.shop)
        sent, looked_up = call.send(), call.look_up()

        assert (sent.result, sent.misconfigured) == (Result.NOT_SENT, True)
        assert looked_up.result is Result.UNKNOWN
        assert keyless_handler.read_payment(call.payment) is None
        assert stripe_provider.times("refund") == 0

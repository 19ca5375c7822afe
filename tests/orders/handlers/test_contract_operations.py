"""The handler contract for charges, captures, voids and refunds."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.handlers.base import (
    ALREADY_CAPTURED,
    AUTHORIZATION_GONE,
    NO_SUCH_ID,
    NOT_SETTLED,
    OTHER_PAYMENT,
    REFUND_PENDING,
    Result,
)
from tests.orders.handlers.calls import HandlerCall, paid, paid_with_slow_refunds

pytestmark = pytest.mark.slow


def is_providers_id(handler, kind, reference):
    if pattern := handler.capabilities.id_pattern:
        return bool(pattern.fullmatch(reference))
    return reference.startswith(handler.id_prefixes[kind])


class TestACharge:
    def test_bank_decline_is_final(self, provider):
        call = HandlerCall(provider, "charge", token=provider.shop.token("decline"))

        sent = call.run()
        looked_up = call.look_up()

        assert sent.result is Result.DECLINED
        is_listed = provider.variant.lists_declines
        assert looked_up.result is (Result.DECLINED if is_listed else Result.NOT_SENT)
        assert sent.code
        assert sent.message
        assert provider.times("charge") == 0

    @pytest.mark.parametrize("capture", [True, False])
    def test_whose_response_was_lost_long_ago_is_found_or_cancelled(self, provider, capture):
        """Webhooks are withheld until after the first look-up."""
        call, hour = HandlerCall(provider, "charge", capture=capture), timedelta(hours=1)
        with provider.failing("dropped_after"):
            call.send()

        outcome = call.look_up(sent_ago=hour, first_sent_ago=hour)

        assert outcome.needs_cancel == provider.variant.reads_events
        if outcome.needs_cancel:
            request = call.request(sent_ago=hour, first_sent_ago=hour, cancel_requested=True)
            assert provider.handler.cancel_charge(request).result is Result.UNKNOWN
            provider.deliver_events()
            outcome = provider.handler.look_up_charge(request)
        [payment] = provider.simulator.payments()
        is_cancelled = payment.status == "canceled"
        assert outcome.result is (Result.DECLINED if is_cancelled else Result.SUCCEEDED)

    def test_with_manual_capture_captures_nothing(self, provider):
        call = HandlerCall(provider, "charge", capture=False)

        sent = call.run()

        for outcome in (sent, call.look_up()):
            assert outcome.result is Result.SUCCEEDED
            assert (outcome.amount, outcome.captured_amount) == (3500, 0)
        assert [payment.status for payment in provider.simulator.payments()] == ["authorized"]

    @pytest.mark.parametrize("kind", ["charge", "refund"])
    def test_look_up_by_reference_finds_a_charge_or_refund(self, provider, kind):
        call = HandlerCall(provider, kind)

        sent = call.run()
        looked_up = call.look_up(sent.reference)

        assert (looked_up.result, looked_up.reference, looked_up.amount) == (
            sent.result,
            sent.reference,
            3500,
        )
        assert is_providers_id(provider.handler, kind, sent.reference)

    def test_look_up_by_another_charges_reference_is_unknown(self, provider):
        call, other = HandlerCall(provider, "charge"), HandlerCall(provider, "charge")
        call.run()

        looked_up = call.look_up(other.run().reference)

        assert (looked_up.result, looked_up.code) == (Result.UNKNOWN, OTHER_PAYMENT)

    @pytest.mark.parametrize("kind", ["charge", "refund"])
    def test_look_up_by_a_nonexistent_reference_is_unknown(self, provider, kind):
        call = HandlerCall(provider, kind)
        reference = call.run().reference

        looked_up = call.look_up(
            reference[:-4] + ("1111" if reference.endswith("0000") else "0000")
        )

        if provider.variant.reads_events:
            # Its webhook could still come, so the handler can only decline to confirm the id.
            assert (looked_up.result, looked_up.reference) in [
                (Result.UNKNOWN, ""),
                (Result.SUCCEEDED, reference),
            ]
        else:
            assert (looked_up.result, looked_up.code) == (Result.UNKNOWN, NO_SUCH_ID)


class TestACapture:
    def test_partial_capture_releases_the_rest(self, provider):
        call = HandlerCall(provider, "capture", amount=2000)

        outcome = call.run()

        assert provider.handler.supports_partial_capture
        assert (outcome.result, outcome.captured_amount) == (Result.SUCCEEDED, 2000)
        assert call.look_up().captured_amount == 2000
        payment = provider.read(call.payment)
        assert (payment.status, payment.captured_amount) == ("captured", 2000)
        assert payment.refunded_amount == 0

    @pytest.mark.fast
    def test_succeeds_if_already_captured(self, provider):
        first = HandlerCall(provider, "capture")
        first.run()

        again = HandlerCall(provider, "capture", payment=first.payment).run()

        assert (again.result, again.captured_amount) == (Result.SUCCEEDED, 3500)
        assert [payment.captured for payment in provider.simulator.payments()] == [3500]

    @pytest.mark.parametrize("cause", ["void", "expiry"])
    def test_is_declined_after_a_void_or_expiry(self, provider, cause):
        call = HandlerCall(provider, "capture")
        if cause == "void":
            HandlerCall(provider, "void", payment=call.payment).run()
        else:
            provider.simulator.expire(call.payment)

        sent, looked_up = call.run(), call.look_up()

        assert (sent.result, sent.code) == (Result.DECLINED, AUTHORIZATION_GONE)
        assert (looked_up.result, looked_up.code) == (Result.DECLINED, AUTHORIZATION_GONE)
        assert provider.times("capture") == 0


class TestAVoid:
    def test_succeeds_if_already_voided(self, provider):
        first = HandlerCall(provider, "void")
        first.run()

        again = HandlerCall(provider, "void", payment=first.payment).run()

        assert (again.result, again.captured_amount) == (Result.SUCCEEDED, 0)

    def test_is_declined_after_a_capture(self, provider):
        call = HandlerCall(provider, "void")
        HandlerCall(provider, "capture", payment=call.payment).run()

        sent, looked_up = call.run(), call.look_up()

        assert (sent.result, sent.code) == (Result.DECLINED, ALREADY_CAPTURED)
        assert (looked_up.result, looked_up.code) == (Result.DECLINED, ALREADY_CAPTURED)
        assert provider.times("void") == 0


class TestARefund:
    def test_supports_several_partial_refunds(self, provider):
        payment = paid(provider)

        parts = [
            HandlerCall(provider, "refund", amount=n, payment=payment) for n in (1000, 1000, 1500)
        ]
        outcomes = [part.run() for part in parts]

        assert [outcome.amount for outcome in outcomes] == [1000, 1000, 1500]
        assert {outcome.result for outcome in outcomes} == {Result.SUCCEEDED}
        references = [outcome.reference for outcome in outcomes]
        assert len(set(references)) == 3
        assert [part.look_up().reference for part in parts] == references

    @pytest.mark.fast
    def test_partial_refund_waits_for_settlement_only_if_the_provider_requires_it(self, provider):
        payment = HandlerCall(provider, "charge").run().reference
        call = HandlerCall(provider, "refund", amount=1000, payment=payment)

        outcome = call.run()

        if provider.variant.refunds_after_settlement:
            assert (outcome.result, outcome.code) == (Result.NOT_SENT, NOT_SETTLED)
            provider.simulator.settle()
            outcome = call.run()
        assert outcome.result is Result.SUCCEEDED
        assert provider.simulator.summary().amount_refunded == 1000

    def test_is_declined_above_the_refundable_amount(self, provider):
        first = HandlerCall(provider, "refund", amount=3000)
        first.run()

        excessive = HandlerCall(provider, "refund", amount=501, payment=first.payment).run()
        HandlerCall(provider, "refund", amount=500, payment=first.payment).run()
        again = HandlerCall(provider, "refund", amount=1, payment=first.payment).run()

        assert (excessive.result, again.result) == (Result.DECLINED, Result.DECLINED)
        assert provider.times("refund") == 2

    def test_rejected_duplicate_returns_the_original_success(self, provider):
        call = HandlerCall(provider, "refund")
        first = call.run()

        again = call.run(handler_key=f"{call.key}-forgotten")
        if "refund" in provider.variant.asynchronous:
            again = call.look_up()  # each request has its own id and outcome

        assert (again.result, again.reference) == (Result.SUCCEEDED, first.reference)
        assert provider.times("refund") == 1

    @pytest.mark.parametrize("succeeded", [True, False])
    def test_is_pending_until_the_bank_has_decided(self, provider, succeeded):
        call = HandlerCall(provider, "refund", payment=paid_with_slow_refunds(provider))

        sent = call.send()
        provider.deliver_events()
        before = call.look_up(sent.reference)
        provider.simulator.end_refund(sent.reference, succeeded=succeeded)
        provider.deliver_events()
        after = call.look_up()

        assert (sent.result, sent.code) == (Result.UNKNOWN, REFUND_PENDING)
        assert (before.result, before.code) == (Result.UNKNOWN, REFUND_PENDING)
        assert sent.reference
        assert after.result is (Result.SUCCEEDED if succeeded else Result.DECLINED)
        assert after.reference == sent.reference
        assert bool(after.code) != succeeded

    def test_is_accepted_with_each_declared_reason(self, provider):
        payment = paid(provider)

        for reason in sorted(provider.handler.refund_reasons):
            outcome = HandlerCall(provider, "refund", amount=100, payment=payment).run(
                reason=reason
            )
            assert outcome.result is Result.SUCCEEDED

        assert provider.times("refund") == len(provider.handler.refund_reasons)

"""Stripe-specific guarantees beyond the handler contract: exact replays, codes and reasons."""

from __future__ import annotations

import pytest

from orders.handlers.base import Result
from tests.orders.handlers.calls import HandlerCall, paid, paid_with_slow_refunds
from tests.orders.handlers.providers import KINDS

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", KINDS)
def test_a_repeated_request_is_sent_under_the_same_key(stripe_provider, kind):
    call = HandlerCall(stripe_provider, kind, key="k" * stripe_provider.handler.longest_key)

    assert call.send() == call.send()
    assert len(stripe_provider.simulator.requests(idempotency_key=call.key)) == 2


def test_a_look_up_of_a_charge_equals_its_response(stripe_provider):
    call = HandlerCall(stripe_provider, "charge")

    sent = call.send()

    assert call.look_up(sent.reference) == sent


class TestACapture:
    def test_of_a_captured_payment_returns_its_reference(self, stripe_provider):
        first = HandlerCall(stripe_provider, "capture")
        first.send()

        assert (
            HandlerCall(stripe_provider, "capture", payment=first.payment).send().reference
            == first.payment
        )

    def test_of_an_unknown_payment_is_a_misconfiguration(self, stripe_provider):
        outcome = HandlerCall(stripe_provider, "capture", payment="pi_nobody").send()

        assert (outcome.result, outcome.misconfigured) == (Result.NOT_SENT, True)


class TestARefund:
    def test_equals_its_look_ups(self, stripe_provider):
        payment = paid(stripe_provider)

        parts = [
            HandlerCall(stripe_provider, "refund", amount=n, payment=payment)
            for n in (1000, 500, 2000)
        ]
        outcomes = [part.send() for part in parts]

        for part, outcome in zip(parts, outcomes, strict=True):
            assert part.look_up() == part.look_up(outcome.reference) == outcome

    def test_of_a_refunded_payment_is_declined_unless_it_is_that_refund(self, stripe_provider):
        call = HandlerCall(stripe_provider, "refund")
        first = call.send()

        another = HandlerCall(stripe_provider, "refund", amount=1, payment=call.payment).send()

        assert (another.result, another.code) == (Result.DECLINED, "charge_already_refunded")
        assert call.send(handler_key=f"{call.key}: the first is forgotten") == first

    def test_of_a_disputed_payment_is_declined(self, stripe_provider):
        call = HandlerCall(stripe_provider, "refund")
        stripe_provider.simulator.dispute(call.payment)

        outcome = call.send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "charge_disputed")
        assert call.look_up().result is Result.NOT_SENT

    def test_that_fails_later_has_the_banks_reason(self, stripe_provider):
        call = HandlerCall(
            stripe_provider, "refund", payment=paid_with_slow_refunds(stripe_provider)
        )
        sent = call.send()
        assert call.look_up(sent.reference) == sent

        stripe_provider.simulator.end_refund(sent.reference, succeeded=False)

        assert call.look_up().code == "lost_or_stolen_card"

    def test_keeps_its_reason(self, stripe_provider):
        for reason in sorted(stripe_provider.handler.refund_reasons):
            call = HandlerCall(stripe_provider, "refund")
            call.send(reason=reason)
            assert [refund.reason for refund in stripe_provider.read(call.payment).reversals] == [
                reason
            ]


def test_a_lost_dispute_can_still_be_won(stripe_provider):
    payment = paid(stripe_provider)
    dispute = stripe_provider.simulator.dispute(payment)

    for won, status in ((False, "lost"), (True, "won")):
        stripe_provider.simulator.end_dispute(dispute, won=won)
        assert [reversal.status for reversal in stripe_provider.read(payment).reversals] == [status]

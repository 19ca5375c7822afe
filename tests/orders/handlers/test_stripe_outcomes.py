"""Where Stripe's handler promises more than the contract: exact replays, codes and reasons."""

from __future__ import annotations

import pytest

from orders.handlers.base import Result
from tests.orders.handlers.acts import Act, paid, paid_with_slow_refunds
from tests.orders.handlers.providers import KINDS

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", KINDS)
def test_a_repeated_request_is_sent_under_the_same_key(till, kind):
    act = Act(till, kind, key="k" * till.handler.longest_key)

    assert act.send() == act.send()
    assert len(till.simulator.requests(idempotency_key=act.key)) == 2


def test_a_look_up_of_a_charge_equals_its_response(till):
    act = Act(till, "charge")

    sent = act.send()

    assert act.look_up(sent.reference) == sent


class TestACapture:
    def test_of_captured_money_names_the_payment(self, till):
        first = Act(till, "capture")
        first.send()

        assert Act(till, "capture", payment=first.payment).send().reference == first.payment

    def test_of_an_unknown_payment_blames_the_credentials(self, till):
        outcome = Act(till, "capture", payment="pi_nobody").send()

        assert (outcome.result, outcome.misconfigured) == (Result.NOT_SENT, True)


class TestARefund:
    def test_equals_its_look_ups(self, till):
        payment = paid(till)

        parts = [Act(till, "refund", amount=n, payment=payment) for n in (1000, 500, 2000)]
        outcomes = [part.send() for part in parts]

        for part, outcome in zip(parts, outcomes, strict=True):
            assert part.look_up() == part.look_up(outcome.reference) == outcome

    def test_of_a_refunded_payment_is_declined_unless_it_is_that_refund(self, till):
        act = Act(till, "refund")
        first = act.send()

        another = Act(till, "refund", amount=1, payment=act.payment).send()

        assert (another.result, another.code) == (Result.DECLINED, "charge_already_refunded")
        assert act.send(handler_key=f"{act.key}: the first is forgotten") == first

    def test_of_disputed_money_is_declined(self, till):
        act = Act(till, "refund")
        till.simulator.dispute(act.payment)

        outcome = act.send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "charge_disputed")
        assert act.look_up().result is Result.NOT_SENT

    def test_that_fails_later_has_the_banks_reason(self, till):
        act = Act(till, "refund", payment=paid_with_slow_refunds(till))
        sent = act.send()
        assert act.look_up(sent.reference) == sent

        till.simulator.end_refund(sent.reference, succeeded=False)

        assert act.look_up().code == "lost_or_stolen_card"

    def test_keeps_its_reason(self, till):
        for reason in sorted(till.handler.refund_reasons):
            act = Act(till, "refund")
            act.send(reason=reason)
            assert [refund.reason for refund in till.read(act.payment).reversals] == [reason]


def test_a_lost_dispute_can_still_be_won(till):
    payment = paid(till)
    dispute = till.simulator.dispute(payment)

    for won, status in ((False, "lost"), (True, "won")):
        till.simulator.end_dispute(dispute, won=won)
        assert [reversal.status for reversal in till.read(payment).reversals] == [status]

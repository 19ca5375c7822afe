"""What is Stripe's own of captures, voids and refunds: its states and its errors."""

from __future__ import annotations

import pytest

from orders.handlers.base import Result
from orders.handlers.stripe import StripeHandler
from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from tests.orders.handlers.acts import Act
from tests.orders.handlers.providers import Provider

pytestmark = pytest.mark.slow


class TestAHoldThatIsOver:
    def test_is_gone_before_stripe_has_canceled_its_intent(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "capture")
        stripe.expire(act.payment, canceled=False)

        outcome = act.send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "authorization_gone")
        assert outcome.decline_code == "charge_expired_for_capture"
        assert outcome.reference == act.payment

    def test_is_told_with_the_reason_for_which_it_ended(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "capture")
        stripe.expire(act.payment)

        assert act.send().decline_code == "automatic"

    def test_can_still_be_released(self, till: Provider, stripe: SandboxControl) -> None:
        act = Act(till, "void")
        stripe.expire(act.payment)

        assert act.send().result is Result.SUCCEEDED

    def test_is_unknown_while_the_look_behind_a_refusal_fails(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "capture")
        stripe.expire(act.payment, canceled=False)
        with till.failing("dropped_before", question=True):
            outcome = act.send()

        assert (outcome.result, outcome.code) == (Result.UNKNOWN, "no_answer")


class TestACapture:
    def test_leaves_the_metadata_by_which_the_charge_is_found(self, till: Provider) -> None:
        charge = Act(till, "charge")
        held = charge.send(capture=False)

        Act(till, "capture", payment=held.reference).send()

        found = charge.look_up()
        assert (found.result, found.reference) == (Result.SUCCEEDED, held.reference)

    def test_of_more_than_is_held_is_a_final_no_and_takes_nothing(self, till: Provider) -> None:
        outcome = Act(till, "capture", amount=3501).send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "amount_too_large")
        assert till.times("capture") == 0

    def test_by_somebody_else_of_less_is_told_as_what_it_was(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "capture")
        Act(till, "capture", payment=act.payment, amount=3000).send()

        outcome = act.send()

        assert (outcome.result, outcome.code) == (Result.DECLINED, "already_captured")
        assert (outcome.amount, outcome.captured_amount) == (3500, 3000)


class TestARefusalForTheState:
    """Of a payment, as Stripe words it when it does not show the payment along with it."""

    def refuse(self, till: Provider, code: str) -> None:
        till.control.fault(
            "error_before",
            account=till.shop.account,
            method="POST",
            status=400,
            type="invalid_request_error",
            code=code,
        )

    @pytest.mark.parametrize("code", ["payment_intent_unexpected_state", "charge_already_captured"])
    def test_of_money_that_is_captured_is_the_answer_that_was_lost(
        self, till: Provider, code: str
    ) -> None:
        act = Act(till, "capture")
        act.send()
        self.refuse(till, code)

        again = act.send()

        assert (again.result, again.captured_amount) == (Result.SUCCEEDED, 3500)

    def test_of_money_that_by_now_is_released_finds_it_gone(self, till: Provider) -> None:
        act = Act(till, "capture")
        till.simulator.expire(act.payment)
        self.refuse(till, "charge_expired_for_capture")

        assert act.send().decline_code == "automatic"

    @pytest.mark.parametrize("kind", ["capture", "void"])
    def test_that_does_not_fit_what_is_seen_is_unknown(self, till: Provider, kind: str) -> None:
        act = Act(till, kind)
        self.refuse(till, "payment_intent_unexpected_state")

        outcome = act.send()

        assert (outcome.result, outcome.code) == (Result.UNKNOWN, "intent_requires_capture")
        assert till.times(kind) == 0

    def test_costs_no_question_when_stripe_shows_how_the_payment_ended(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "capture")
        Act(till, "capture", payment=act.payment).send()
        before = len(stripe.requests(account=till.shop.account))

        assert act.send().result is Result.SUCCEEDED
        assert len(stripe.requests(account=till.shop.account)) == before + 1


class TestARefund:
    def test_that_fails_after_it_had_succeeded_is_told_with_the_banks_reason(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "refund")
        sent = act.send()
        stripe.end_refund(sent.reference, "failed", failure_reason="expired_or_canceled_card")

        seen = act.look_up(sent.reference)

        assert sent.result is Result.SUCCEEDED
        assert (seen.result, seen.code) == (Result.DECLINED, "expired_or_canceled_card")

    def test_that_is_canceled_is_a_final_no(self, till: Provider, stripe: SandboxControl) -> None:
        act = Act(till, "refund")
        sent = act.send()
        stripe.end_refund(sent.reference, "canceled")

        seen = act.look_up()

        assert (seen.result, seen.code) == (Result.DECLINED, "refund_canceled")

    def test_that_waits_for_somebodys_action_is_on_its_way(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "refund")
        stripe.end_refund(act.send().reference, "requires_action")

        assert act.look_up().code == "refund_pending"

    def test_is_found_behind_a_hundred_others(self, till: Provider, stripe: SandboxControl) -> None:
        act = Act(till, "refund", amount=100)
        sent = act.send()
        for _ in range(100):
            stripe.dashboard_refund(act.payment, 1)

        seen = till.handler.read_payment(act.payment)

        assert act.look_up() == sent
        assert seen is not None
        assert len(seen.reversals) == 101

    def test_is_not_taken_for_another_one_of_the_same_payment(self, till: Provider) -> None:
        made = Act(till, "refund", amount=100)
        made.send()
        never = Act(till, "refund", amount=100, payment=made.payment)

        assert never.look_up().result is Result.NOT_SENT


class TestWithoutCredentials:
    def test_nothing_is_sent_and_nothing_is_known(self, till: Provider) -> None:
        act = Act(till, "refund")
        nobody = StripeHandler(Merchant(id="nobody"))

        class Keyless(Provider):
            handler = nobody

        act.provider = Keyless(till.shop)
        sent, seen = act.send(), act.look_up()

        assert (sent.result, sent.misconfigured) == (Result.NOT_SENT, True)
        assert seen.result is Result.UNKNOWN
        assert nobody.read_payment(act.payment) is None
        assert till.times("refund") == 0

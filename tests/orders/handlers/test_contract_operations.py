"""What every handler promises of a charge, a capture, a void and a refund."""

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
from tests.orders.handlers.acts import Act, paid, paid_with_slow_refunds

pytestmark = pytest.mark.slow


def is_providers_id(handler, kind, reference):
    if pattern := handler.capabilities.id_pattern:
        return bool(pattern.fullmatch(reference))
    return reference.startswith(handler.id_prefixes[kind])


class TestACharge:
    def test_that_the_bank_declines_is_final(self, provider):
        act = Act(provider, "charge", token=provider.shop.token("decline"))

        sent = act.run()
        seen = act.look_up()

        assert sent.result is Result.DECLINED
        is_listed = provider.variant.lists_declines
        assert seen.result is (Result.DECLINED if is_listed else Result.NOT_SENT)
        assert sent.code
        assert sent.message
        assert provider.times("charge") == 0

    @pytest.mark.parametrize("capture", [True, False])
    def test_whose_response_was_lost_long_ago_is_found_or_cancelled(self, provider, capture):
        """No webhook arrives until the handler has had to decide without one."""
        act, hour = Act(provider, "charge", capture=capture), timedelta(hours=1)
        with provider.failing("dropped_after"):
            act.send()

        outcome = act.look_up(sent_ago=hour, first_sent_ago=hour)

        assert outcome.needs_cancel == provider.variant.reads_events
        if outcome.needs_cancel:
            request = act.request(sent_ago=hour, first_sent_ago=hour, cancel_requested=True)
            assert provider.handler.cancel_charge(request).result is Result.UNKNOWN
            provider.deliver_events()
            outcome = provider.handler.look_up_charge(request)
        [payment] = provider.simulator.payments()
        is_cancelled = payment.status == "canceled"
        assert outcome.result is (Result.DECLINED if is_cancelled else Result.SUCCEEDED)

    def test_with_manual_capture_captures_nothing(self, provider):
        act = Act(provider, "charge", capture=False)

        sent = act.run()

        for outcome in (sent, act.look_up()):
            assert outcome.result is Result.SUCCEEDED
            assert (outcome.amount, outcome.captured_amount) == (3500, 0)
        assert [payment.status for payment in provider.simulator.payments()] == ["authorized"]

    @pytest.mark.parametrize("kind", ["charge", "refund"])
    def test_or_refund_is_found_by_its_own_reference(self, provider, kind):
        act = Act(provider, kind)

        sent = act.run()
        seen = act.look_up(sent.reference)

        assert (seen.result, seen.reference, seen.amount) == (sent.result, sent.reference, 3500)
        assert is_providers_id(provider.handler, kind, sent.reference)

    def test_is_not_found_by_the_reference_of_another(self, provider):
        act, other = Act(provider, "charge"), Act(provider, "charge")
        act.run()

        seen = act.look_up(other.run().reference)

        assert (seen.result, seen.code) == (Result.UNKNOWN, OTHER_PAYMENT)

    @pytest.mark.parametrize("kind", ["charge", "refund"])
    def test_or_refund_is_unknown_by_a_reference_that_does_not_exist(self, provider, kind):
        act = Act(provider, kind)
        reference = act.run().reference

        seen = act.look_up(reference[:-4] + ("1111" if reference.endswith("0000") else "0000"))

        if provider.variant.reads_events:
            # Its webhook could still come, so the handler can only decline to confirm the id.
            assert (seen.result, seen.reference) in [
                (Result.UNKNOWN, ""),
                (Result.SUCCEEDED, reference),
            ]
        else:
            assert (seen.result, seen.code) == (Result.UNKNOWN, NO_SUCH_ID)


class TestACapture:
    def test_of_a_part_releases_the_rest(self, provider):
        act = Act(provider, "capture", amount=2000)

        outcome = act.run()

        assert provider.handler.supports_partial_capture
        assert (outcome.result, outcome.captured_amount) == (Result.SUCCEEDED, 2000)
        assert act.look_up().captured_amount == 2000
        payment = provider.read(act.payment)
        assert (payment.status, payment.captured_amount) == ("captured", 2000)
        assert payment.refunded_amount == 0

    @pytest.mark.fast
    def test_of_captured_money_is_a_success(self, provider):
        first = Act(provider, "capture")
        first.run()

        again = Act(provider, "capture", payment=first.payment).run()

        assert (again.result, again.captured_amount) == (Result.SUCCEEDED, 3500)
        assert [payment.captured for payment in provider.simulator.payments()] == [3500]

    @pytest.mark.parametrize("how", ["void", "expiry"])
    def test_of_released_money_finds_it_gone(self, provider, how):
        act = Act(provider, "capture")
        if how == "void":
            Act(provider, "void", payment=act.payment).run()
        else:
            provider.simulator.expire(act.payment)

        sent, seen = act.run(), act.look_up()

        assert (sent.result, sent.code) == (Result.DECLINED, AUTHORIZATION_GONE)
        assert (seen.result, seen.code) == (Result.DECLINED, AUTHORIZATION_GONE)
        assert provider.times("capture") == 0


class TestAVoid:
    def test_of_released_money_is_a_success(self, provider):
        first = Act(provider, "void")
        first.run()

        again = Act(provider, "void", payment=first.payment).run()

        assert (again.result, again.captured_amount) == (Result.SUCCEEDED, 0)

    def test_of_captured_money_is_declined(self, provider):
        act = Act(provider, "void")
        Act(provider, "capture", payment=act.payment).run()

        sent, seen = act.run(), act.look_up()

        assert (sent.result, sent.code) == (Result.DECLINED, ALREADY_CAPTURED)
        assert (seen.result, seen.code) == (Result.DECLINED, ALREADY_CAPTURED)
        assert provider.times("void") == 0


class TestARefund:
    def test_may_be_one_of_many(self, provider):
        payment = paid(provider)

        parts = [Act(provider, "refund", amount=n, payment=payment) for n in (1000, 1000, 1500)]
        outcomes = [part.run() for part in parts]

        assert [outcome.amount for outcome in outcomes] == [1000, 1000, 1500]
        assert {outcome.result for outcome in outcomes} == {Result.SUCCEEDED}
        references = [outcome.reference for outcome in outcomes]
        assert len(set(references)) == 3
        assert [part.look_up().reference for part in parts] == references

    @pytest.mark.fast
    def test_of_a_part_straight_after_the_charge_waits_only_where_it_must(self, provider):
        payment = Act(provider, "charge").run().reference
        act = Act(provider, "refund", amount=1000, payment=payment)

        outcome = act.run()

        if provider.variant.refunds_after_settlement:
            assert (outcome.result, outcome.code) == (Result.NOT_SENT, NOT_SETTLED)
            provider.simulator.settle()
            outcome = act.run()
        assert outcome.result is Result.SUCCEEDED
        assert provider.simulator.summary().amount_refunded == 1000

    def test_of_more_than_is_left_is_declined(self, provider):
        first = Act(provider, "refund", amount=3000)
        first.run()

        more = Act(provider, "refund", amount=501, payment=first.payment).run()
        Act(provider, "refund", amount=500, payment=first.payment).run()
        again = Act(provider, "refund", amount=1, payment=first.payment).run()

        assert (more.result, again.result) == (Result.DECLINED, Result.DECLINED)
        assert provider.times("refund") == 2

    def test_that_is_rejected_only_because_it_was_made_before_is_a_success(self, provider):
        act = Act(provider, "refund")
        first = act.run()

        again = act.run(handler_key=f"{act.key}-forgotten")
        if "refund" in provider.variant.asynchronous:
            again = act.look_up()  # each request has its own id and outcome

        assert (again.result, again.reference) == (Result.SUCCEEDED, first.reference)
        assert provider.times("refund") == 1

    @pytest.mark.parametrize("succeeded", [True, False])
    def test_is_pending_until_the_bank_has_decided(self, provider, succeeded):
        act = Act(provider, "refund", payment=paid_with_slow_refunds(provider))

        sent = act.send()
        provider.deliver_events()
        before = act.look_up(sent.reference)
        provider.simulator.end_refund(sent.reference, succeeded=succeeded)
        provider.deliver_events()
        after = act.look_up()

        assert (sent.result, sent.code) == (Result.UNKNOWN, REFUND_PENDING)
        assert (before.result, before.code) == (Result.UNKNOWN, REFUND_PENDING)
        assert sent.reference
        assert after.result is (Result.SUCCEEDED if succeeded else Result.DECLINED)
        assert after.reference == sent.reference
        assert bool(after.code) != succeeded

    def test_is_accepted_with_each_declared_reason(self, provider):
        payment = paid(provider)

        for reason in sorted(provider.handler.refund_reasons):
            outcome = Act(provider, "refund", amount=100, payment=payment).run(reason=reason)
            assert outcome.result is Result.SUCCEEDED

        assert provider.times("refund") == len(provider.handler.refund_reasons)

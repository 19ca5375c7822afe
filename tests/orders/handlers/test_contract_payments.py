"""The handler contract for reading and listing payments."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from orders.handlers.base import ProviderUnreadable
from tests.orders.handlers.calls import HandlerCall, paid, paid_with_slow_refunds

pytestmark = pytest.mark.slow

MINUTE = timedelta(minutes=1)


def statuses(provider, payment):
    return [reversal.status for reversal in provider.read(payment).reversals]


def refund_in_dashboard(provider, payment, amount):
    provider.simulator.refund_outside(payment, amount)
    provider.deliver_events()


class TestAPayment:
    def test_is_read_with_its_refunds_and_disputes(self, provider):
        charge = HandlerCall(provider, "charge")
        payment = charge.run().reference
        provider.simulator.settle()
        call = HandlerCall(provider, "refund", amount=1000, payment=payment)
        refund = call.run()
        refund_in_dashboard(provider, payment, 500)
        provider.simulator.dispute(payment)

        snapshot = provider.read(payment)

        assert (snapshot.reference, snapshot.status, snapshot.currency) == (
            payment,
            "captured",
            "usd",
        )
        assert (snapshot.amount, snapshot.captured_amount, snapshot.refunded_amount) == (
            3500,
            3500,
            1500,
        )
        assert snapshot.operation_id == charge.operation
        disputed = 2000 if provider.variant.disputes_the_rest else 3500
        assert {
            (item.kind, item.amount, item.currency, item.status, item.operation_id)
            for item in snapshot.reversals
        } == {
            ("refund", 1000, "usd", "succeeded", call.operation),
            ("refund", 500, "usd", "succeeded", ""),
            ("dispute", disputed, "usd", "open", ""),
        }
        assert refund.reference in {reversal.reference for reversal in snapshot.reversals}

    def test_is_read_as_authorised_captured_or_voided(self, provider):
        def state(payment):
            snapshot = provider.read(payment)
            return snapshot.status, snapshot.captured_amount

        held, voided = HandlerCall(provider, "capture"), HandlerCall(provider, "void")
        voided.run()

        assert state(held.payment) == ("authorized", 0)
        held.run()
        assert state(held.payment) == ("captured", 3500)
        assert state(voided.payment) == ("voided", 0)

    def test_shows_the_state_of_a_dispute(self, provider):
        with_inquiry, lost, won = paid(provider), paid(provider), paid(provider)
        provider.simulator.dispute(with_inquiry, inquiry=True)
        disputes = {payment: provider.simulator.dispute(payment) for payment in (lost, won)}

        assert statuses(provider, with_inquiry) == ["inquiry"]
        assert statuses(provider, lost) == ["open"]
        for payment, dispute in disputes.items():
            provider.simulator.end_dispute(dispute, won=payment == won)
        assert statuses(provider, lost) == ["lost"]
        assert statuses(provider, won) == ["won"]

    def test_shows_a_refund_that_has_failed(self, provider):
        call = HandlerCall(provider, "refund", payment=paid_with_slow_refunds(provider))
        sent = call.send()

        # A provider that cannot be queried reports a refund only once it is final.
        pending = [] if provider.variant.reads_events else ["pending"]
        assert statuses(provider, call.payment) == pending
        provider.simulator.end_refund(sent.reference, succeeded=False)
        assert statuses(provider, call.payment) == ["failed"]
        assert provider.read(call.payment).refunded_amount == 0

    @pytest.mark.parametrize("failure", ["refused", "rate_limited", "dropped_before", "unreadable"])
    def test_is_none_if_a_request_for_it_fails(self, provider, failure):
        payment = paid(provider)

        with provider.failing(failure, on_read=True):
            snapshot = provider.handler.read_payment(payment)

        assert (snapshot is not None) == provider.variant.reads_events


class TestPaymentLists:
    def test_have_each_payment_in_the_period_of_its_change(self, provider):
        refunded, disputed, untouched = paid(provider), paid(provider), paid(provider)
        refund_in_dashboard(provider, refunded, 500)
        provider.simulator.dispute(disputed)
        now = datetime.now(UTC)
        around, before = (now - 5 * MINUTE, now + MINUTE), (now - 15 * MINUTE, now - 10 * MINUTE)

        provider.complete_lists()

        handler = provider.handler
        assert set(handler.payments_reversed(*around)) == {refunded, disputed}
        assert list(handler.payments_reversed(*before)) == []
        created = {payment.reference: payment for payment in handler.payments_made(*around)}
        assert created.keys() == {refunded, disputed, untouched}
        assert (created[untouched].status, created[untouched].captured_amount) == ("captured", 3500)
        assert created[untouched].is_made_for(provider.shop.id)
        assert created[refunded].refunded_amount == 500
        assert list(handler.payments_made(*before)) == []

    def test_are_complete_up_to_listed_until(self, provider):
        started = datetime.now(UTC)
        payment = paid(provider)
        now, handler = datetime.now(UTC), provider.handler

        try:
            is_complete = handler.listed_until(now) >= started
        except ProviderUnreadable:
            is_complete = False

        if is_complete:
            listed = handler.payments_made(started - MINUTE, now + MINUTE)
            assert [item.reference for item in listed] == [payment]
        else:
            assert provider.variant.lists_lag

    @pytest.mark.fast
    def test_raise_if_they_cannot_be_read(self, provider):
        paid(provider)
        now = datetime.now(UTC)
        provider.complete_lists()

        for listed in (provider.handler.payments_reversed, provider.handler.payments_made):
            with (
                provider.failing("dropped_before", on_read=True),
                pytest.raises(ProviderUnreadable),
            ):
                list(listed(now - 5 * MINUTE, now + MINUTE))

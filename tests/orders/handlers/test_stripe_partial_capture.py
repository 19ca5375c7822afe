"""Partial capture, and the remainder that old API versions list as a refund."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from orders.handlers.base import Result
from tests.orders.handlers.calls import HandlerCall

pytestmark = pytest.mark.slow


def test_a_lost_response_is_resolved_by_the_amount_received(stripe_provider):
    call = HandlerCall(stripe_provider, "capture", amount=1000)
    with stripe_provider.failing("dropped_after"):
        call.send()

    for outcome in (call.look_up(), call.send(), call.send(handler_key="another")):
        assert outcome.result is Result.SUCCEEDED
        assert (outcome.amount, outcome.captured_amount) == (1000, 1000)


@pytest.mark.parametrize("captured", [2000, 3500])
def test_another_captured_amount_is_a_conflict(stripe_provider, captured):
    first = HandlerCall(stripe_provider, "capture", amount=captured)
    first.send()
    second = HandlerCall(stripe_provider, "capture", amount=1000, payment=first.payment)

    for outcome in (second.send(), second.look_up()):
        assert (outcome.code, outcome.captured_amount) == ("already_captured", captured)


@pytest.mark.parametrize("legacy", [True, False])
@pytest.mark.parametrize(
    ("captured", "refunds"), [(1000, []), (2500, []), (2500, [1000]), (1750, [1750])]
)
def test_only_real_refunds_count(stripe_provider, stripe, legacy, captured, refunds):
    stripe.configure_account(stripe_provider.shop.account, legacy_partial_capture=legacy)
    call = HandlerCall(stripe_provider, "capture", amount=captured)
    call.send()
    ids = [stripe.dashboard_refund(call.payment, amount)["id"] for amount in refunds]
    period = (datetime.now(UTC) - timedelta(hours=1), datetime.now(UTC) + timedelta(hours=1))

    payment = stripe_provider.handler.read_payment(call.payment)
    [listed] = stripe_provider.handler.payments_made(*period)
    transactions = list(stripe_provider.handler.balance_transactions(*period))

    assert [reversal.reference for reversal in payment.reversals] == ids
    assert payment.refunded_amount == listed.refunded_amount == sum(refunds)
    assert [-row.gross for row in transactions if row.kind == "refund"] == refunds
    assert sum(row.gross for row in transactions if row.kind == "charge") == captured

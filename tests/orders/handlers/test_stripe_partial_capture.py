"""Partial capture, and the remainder that old API versions list as a refund."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from orders.handlers.base import Result
from tests.orders.handlers.acts import Act

pytestmark = pytest.mark.slow


def test_a_lost_response_is_resolved_by_the_amount_received(till):
    act = Act(till, "capture", amount=1000)
    with till.failing("dropped_after"):
        act.send()

    for outcome in (act.look_up(), act.send(), act.send(handler_key="another")):
        assert outcome.result is Result.SUCCEEDED
        assert (outcome.amount, outcome.captured_amount) == (1000, 1000)


@pytest.mark.parametrize("captured", [2000, 3500])
def test_another_captured_amount_is_a_conflict(till, captured):
    first = Act(till, "capture", amount=captured)
    first.send()
    second = Act(till, "capture", amount=1000, payment=first.payment)

    for outcome in (second.send(), second.look_up()):
        assert (outcome.code, outcome.captured_amount) == ("already_captured", captured)


@pytest.mark.parametrize("legacy", [True, False])
@pytest.mark.parametrize(
    ("captured", "refunds"), [(1000, []), (2500, []), (2500, [1000]), (1750, [1750])]
)
def test_only_real_refunds_count(till, stripe, legacy, captured, refunds):
    stripe.configure_account(till.shop.account, legacy_partial_capture=legacy)
    act = Act(till, "capture", amount=captured)
    act.send()
    ids = [stripe.dashboard_refund(act.payment, amount)["id"] for amount in refunds]
    period = (datetime.now(UTC) - timedelta(hours=1), datetime.now(UTC) + timedelta(hours=1))

    payment = till.handler.read_payment(act.payment)
    [listed] = till.handler.payments_made(*period)
    transactions = list(till.handler.balance_transactions(*period))

    assert [reversal.reference for reversal in payment.reversals] == ids
    assert payment.refunded_amount == listed.refunded_amount == sum(refunds)
    assert [-row.gross for row in transactions if row.kind == "refund"] == refunds
    assert sum(row.gross for row in transactions if row.kind == "charge") == captured

"""Refunds by signed-in users, with checks for stale forms and the support limit."""

from __future__ import annotations

from datetime import datetime
from functools import partial

from django.db.models import Q, QuerySet

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.core.rules.item_rules import ItemChoice
from orders.core.rules.order_rules import OrderStateError
from orders.currencies import format_amount
from orders.models import Operation, Order, RefundRequest
from orders.payments.accept import move_money
from orders.payments.modify import Refund
from orders.refunds.refund_order import hold_refund
from orders.refunds.refund_request_rules import (
    RefundTotalsSnapshot,
    reject_unseen_offline_refund,
    require_undecided,
)

# Marks a refund that counts towards the support limit.
WITHIN_LIMIT_KEY = "within_support_limit"


class AboveLimit(OrderStateError):
    """The refund exceeds the support limit. `amount_left` is the remaining allowance."""

    code = "forbidden"


def refund_by_user(
    *,
    claim: Claim,
    amount: int | None,
    reason: str,
    snapshot: RefundTotalsSnapshot,
    limited: bool,
    items: ItemChoice | None = None,
    now: datetime,
) -> ActionResponse:
    """Refund as `refund_order` does, if the order's refund totals still match `snapshot`.

    If two users refund from the same snapshot, the second is rejected. `limited` applies the
    merchant's support limit to the order's total of such refunds. It is checked under the order's
    lock, so split or concurrent refunds cannot exceed it.

    Raises:
        AboveLimit: the refund needs a second user's approval.
        AlreadyDecided: the key belongs to a refund request that has been decided.
        Any error from `refund_order`.
    """
    for refund_requests in _requests_under_key(claim):
        require_undecided(refund_requests)
    refund = Refund(
        hold=partial(
            _hold,
            claim=claim,
            amount=amount,
            items=items,
            snapshot=snapshot,
            limited=limited,
            now=now,
        ),
        request={"reason": reason, **({WITHIN_LIMIT_KEY: True} if limited else {})},
        compares_refunded=True,
        now=now,
    )
    return move_money(refund, claim, now=now)


def left_within_limit(order: Order, *, retry_of: Operation | None = None) -> int:
    """Return the amount that support may still refund without approval, in minor units.

    It is zero if the merchant has no limit in the order's currency. The refund that is being
    retried (`retry_of`) is not counted.
    """
    limit = order.merchant.support_refund_limits.get(order.currency, 0)
    if not limit:
        return 0
    refunds = Operation.objects.filter(
        order_id=order.id,
        type=Operation.Type.REFUND,
        **{f"handler_request__{WITHIN_LIMIT_KEY}": True},
    )
    without_effect = Q(
        status__in=[Operation.Status.FAILED, Operation.Status.CANCELLED], contradicted_by=""
    )
    # A late success counts too. It shares a `root_id` with its recovery, so it counts once.
    amounts = dict(refunds.exclude(without_effect).values_list("root_id", "amount"))
    if retry_of is not None:
        amounts.pop(retry_of.root_id, None)
    return max(0, limit - sum(amounts.values()))


def _hold(
    order: Order,
    earlier: Operation | None,
    *,
    claim: Claim,
    amount: int | None,
    items: ItemChoice | None,
    snapshot: RefundTotalsSnapshot,
    limited: bool,
    now: datetime,
) -> tuple[int, Rows]:
    refund_requests = list(_requests_under_key(claim))
    for request in refund_requests:
        require_undecided(request)
    is_recovery = earlier is not None and bool(earlier.contradicted_by)
    if not is_recovery:
        reject_unseen_offline_refund(order, snapshot)
    left = left_within_limit(order, retry_of=earlier) if limited else order.amount_captured
    held_amount, rows = hold_refund(
        order,
        earlier,
        amount=amount,
        expected=snapshot.refunded,
        expected_pending=snapshot.pending,
        items=items,
        now=now,
    )
    if refund_requests or (held_amount > left and not is_recovery):
        raise AboveLimit(
            f"{format_amount(held_amount, order.currency)} is more than the"
            f" {format_amount(left, order.currency)} that support may refund of this order alone."
            " A second person must approve it.",
            order=order,
            preconditions=[{"name": "within_support_limit", "passed": False}],
            amount_left=left,
        )
    return held_amount, rows


def _requests_under_key(claim: Claim) -> QuerySet[RefundRequest]:
    return RefundRequest.objects.filter(merchant_id=claim.merchant, idempotency_key=claim.key)

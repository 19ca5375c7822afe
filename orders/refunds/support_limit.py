"""The amount that support may refund of an order without approval."""

from __future__ import annotations

from django.db.models import Q

from orders.core.rules.order_rules import OrderStateError
from orders.currencies import format_amount
from orders.models import Operation, Order

# Marks a refund that counts towards the support limit.
WITHIN_LIMIT_KEY = "within_support_limit"


class AboveLimit(OrderStateError):
    """The refund exceeds the support limit. `amount_left` is the remaining allowance."""

    code = "forbidden"


def require_within_limit(order: Order, amount: int, *, retry_of: Operation | None) -> None:
    """Raise `AboveLimit`. Lock the order, so that split or concurrent refunds stay within it."""
    if amount > (left := left_within_limit(order, retry_of=retry_of)):
        raise AboveLimit(
            f"{format_amount(amount, order.currency)} is more than the"
            f" {format_amount(left, order.currency)} that support may refund of this order alone."
            " Finance must accept it.",
            order=order,
            preconditions=[{"name": "within_support_limit", "passed": False}],
            amount_left=left,
        )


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

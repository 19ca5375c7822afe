"""Find the recent refunds that a new one may repeat, wherever they were made."""

from __future__ import annotations

from datetime import timedelta

from django.utils import timezone

from orders.accounting.refund_records import read_account, refunds_of
from orders.accounting.split_refunds import SplitRefund
from orders.core.rules.item_rules import ItemChoice
from orders.models import Operation, Order

WINDOW = timedelta(days=1)


def recent_amounts(
    order: Order, items: ItemChoice | None = None, earlier: Operation | None = None
) -> set[int]:
    """Return the amounts that went back within `WINDOW`, or are on their way.

    Refunds by item count only if they share a line with `items`. For the retry of an `earlier`
    unsent attempt, the window is counted from the first request.
    """
    since = (earlier.record.first_seen_at if earlier else timezone.now()) - WINDOW
    lines = [*items.quantities, *items.amounts] if items else []
    return {
        refund.amount
        for refund in (read_account(order).history if lines else refunds_of(order))
        if (refund.is_pending or (refund.counts and refund.at >= since))
        and not _is_for_other_lines(refund, lines)
    }


def expected_totals(order: Order) -> dict[str, int]:
    """Return the fields with which an API client confirms that it knows of every refund."""
    totals = {"expected_amount_refunded": order.amount_refunded + order.amount_refund_pending}
    if order.amount_refunded_offline:
        totals["expected_amount_refunded_offline"] = order.amount_refunded_offline
    return totals


def _is_for_other_lines(refund: SplitRefund, lines: list[int]) -> bool:
    return bool(lines and refund.items_id) and not any(
        refund.parts[index].amount for index in lines
    )

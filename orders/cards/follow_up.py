"""Continue the work on cards after an operation has ended."""

from __future__ import annotations

from orders.models import Operation


def follow_up(operation: Operation, *, actor: str) -> None:
    """Run for each `order_intent` or `payment_check` event of an operation that is final."""
    raise NotImplementedError

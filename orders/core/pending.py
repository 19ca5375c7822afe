"""Filters that separate pending operations from unknown outcomes. Both are `indeterminate`."""

from __future__ import annotations

from collections import Counter
from typing import Any

from django.db.models import Q, QuerySet

from orders.base.inline import Inline
from orders.handlers.base import BANK_UNANSWERED, INSUFFICIENT_FUNDS, SETTLED_MANUALLY
from orders.models import ExternalMovement, Operation

_INDETERMINATE = Q(status=Inline(Operation.Status.INDETERMINATE))
_REFUND = Q(type=Operation.Type.REFUND)

IS_UNKNOWN = _INDETERMINATE & Q(waiting_for="")
IS_WAITING = _INDETERMINATE & ~Q(waiting_for="")
WAITS_FOR_BUYER = _INDETERMINATE & Q(waiting_for=Operation.WaitingFor.BUYER) & ~_REFUND
WAITS_FOR_PROVIDER = _INDETERMINATE & Q(waiting_for=Operation.WaitingFor.PROVIDER) & ~_REFUND
WAITS_FOR_BANK = IS_WAITING & _REFUND & ~Q(pending_reason=INSUFFICIENT_FUNDS)
# A failed operation that may still move money, as in `is_released_unconfirmed`.
IS_UNCONFIRMED = Q(error_code=SETTLED_MANUALLY, may_complete_late=True) | Q(
    error_code=BANK_UNANSWERED
)


def unfunded_refunds() -> list[QuerySet[Any]]:
    """Return the Sarvex and dashboard refunds that the merchant's balance does not cover."""
    return [
        Operation.objects.filter(IS_WAITING, _REFUND, pending_reason=INSUFFICIENT_FUNDS),
        ExternalMovement.objects.filter(
            status=Inline(ExternalMovement.Status.PENDING),
            pending_reason=INSUFFICIENT_FUNDS,
            operation=None,
        ),
    ]


def amounts_unfunded(order_ids: list[str]) -> Counter[str]:
    """Return each order's sum of refunds that wait for the merchant's balance."""
    amounts: Counter[str] = Counter()
    for refunds in unfunded_refunds() if order_ids else ():
        for order_id, amount in refunds.filter(order__in=order_ids).values_list("order", "amount"):
            amounts[order_id] += amount
    return amounts

"""Where an order's money is."""

from __future__ import annotations

from dataclasses import dataclass

from django.db.models import Sum

from orders.core.pending import IS_UNKNOWN, amounts_unfunded
from orders.core.rules.order_rules import settling
from orders.models import ExternalMovement, Operation, Order


@dataclass(frozen=True, slots=True, kw_only=True)
class MoneyPosition:
    """Amounts in minor units of `currency`.

    `refunded` has reached the buyer, as far as the provider knows; `refunded_externally` is a part
    of it: what went back without our having sent it. `authorised` is reserved at the provider and
    not taken. What refunds hold is counted apart: those on their way, and those of which nobody
    knows whether they went; neither can be refunded a second time. What is reserved may have been
    taken or released by now where `is_settling`: a capture or void has no known end.
    """

    currency: str
    authorised: int
    is_settling: bool
    captured: int
    refunded: int
    refunded_externally: int
    held_by_open_refunds: int
    held_by_unknown_refunds: int
    disputed: int
    refundable: int
    released: int = 0  # the rest of a partial capture
    unfunded: int = 0  # of `held_by_open_refunds`: waits for the merchant's balance


def money_position(order: Order) -> MoneyPosition:
    """Return where the order's money is."""
    on_their_way, unknown = _held_by_refunds(order)
    pending = _pending_elsewhere(order) if order.amount_refunded_externally else 0
    return MoneyPosition(
        currency=order.currency,
        authorised=order.amount_total if order.payment_status == Order.Payment.AUTHORIZED else 0,
        is_settling=is_settling(order),
        captured=order.amount_captured,
        refunded=order.amount_refunded - pending,
        refunded_externally=order.amount_refunded_externally - pending,
        held_by_open_refunds=on_their_way + pending,
        held_by_unknown_refunds=unknown,
        disputed=order.amount_disputed,
        refundable=order.amount_refundable,
        released=max(order.amount_total - order.amount_captured, 0) if order.amount_captured else 0,
        unfunded=amounts_unfunded([order.id])[order.id] if on_their_way or pending else 0,
    )


def is_settling(order: Order) -> bool:
    """Whether a capture or void of reserved money has not ended."""
    return order.payment_status == Order.Payment.AUTHORIZED and settling(order) is not None


def _held_by_refunds(order: Order) -> tuple[int, int]:
    """Return what refunds hold that are on their way, and those of unknown outcome."""
    status = Operation.Status
    open_refunds = Operation.objects.filter(
        order_id=order.id,
        type=Operation.Type.REFUND,
        status__in=[status.ACCEPTED, status.SUBMITTING, status.INDETERMINATE],
    )
    held = open_refunds.aggregate(
        unknown=Sum("amount", filter=IS_UNKNOWN, default=0), all=Sum("amount", default=0)
    )
    return held["all"] - held["unknown"], held["unknown"]


def _pending_elsewhere(order: Order) -> int:
    """Return what was refunded at the provider's desk, and not confirmed by the bank yet."""
    pending = ExternalMovement.on_their_way(order).filter(currency=order.currency, amount__gt=0)
    total: int = pending.aggregate(total=Sum("amount", default=0))["total"]
    return total

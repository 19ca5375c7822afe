"""The breakdown of an order's authorised, captured, refunded and disputed amounts."""

from __future__ import annotations

from dataclasses import dataclass

from django.db.models import Sum

from orders.core.pending import IS_UNKNOWN, amounts_unfunded
from orders.core.rules.order_rules import pending_capture_or_void
from orders.models import ExternalMovement, Operation, Order


@dataclass(frozen=True, slots=True, kw_only=True)
class MoneyPosition:
    """An order's amounts, in minor units of `currency`.

    `refunded` has reached the buyer, as far as the provider knows. It includes
    `refunded_externally`, the refunds made outside Sarvex. Refunds in progress and refunds with an
    unknown outcome are counted separately; neither amount can be refunded again.

    `authorised` is on hold at the provider and not captured. If `is_settling`, a capture or void is
    unresolved, so that amount may already have been captured or released.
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
    released: int = 0  # the remainder after a partial capture
    unfunded: int = 0  # the part of `held_by_open_refunds` that awaits the merchant's balance


def money_position(order: Order) -> MoneyPosition:
    in_progress, unknown = _held_by_refunds(order) if order.amount_refund_pending else (0, 0)
    pending = _pending_external_refunds(order) if order.amount_refunded_externally else 0
    return MoneyPosition(
        currency=order.currency,
        authorised=order.amount_total if order.payment_status == Order.Payment.AUTHORIZED else 0,
        is_settling=is_settling(order),
        captured=order.amount_captured,
        refunded=order.amount_refunded - pending,
        refunded_externally=order.amount_refunded_externally - pending,
        held_by_open_refunds=in_progress + pending,
        held_by_unknown_refunds=unknown,
        disputed=order.amount_disputed,
        refundable=order.amount_refundable,
        released=max(order.amount_total - order.amount_captured, 0) if order.amount_captured else 0,
        unfunded=amounts_unfunded([order.id])[order.id] if in_progress or pending else 0,
    )


def is_settling(order: Order) -> bool:
    """Whether an authorised order has an unresolved capture or void."""
    return (
        order.payment_status == Order.Payment.AUTHORIZED
        and pending_capture_or_void(order) is not None
    )


def _held_by_refunds(order: Order) -> tuple[int, int]:
    """Return the amounts held by refunds in progress and by refunds with an unknown outcome."""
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


def _pending_external_refunds(order: Order) -> int:
    """Return the sum of dashboard refunds that the bank has not confirmed yet."""
    pending = ExternalMovement.pending_refunds(order).filter(currency=order.currency, amount__gt=0)
    total: int = pending.aggregate(total=Sum("amount", default=0))["total"]
    return total

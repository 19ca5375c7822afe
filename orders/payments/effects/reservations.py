"""Reserve part of a mandate's limit for an accepted operation, and track how much it spends.

Only `reserve` needs the mandate's lock. Later changes either free part of the limit or record money
that has already moved, and the lock on the operation's subject guards them.
"""

from __future__ import annotations

from datetime import datetime
from typing import Any

from django.db.models.functions import Now

from idempotency.rows import Rows, track_changes, write_time
from orders.accounting.order_units import is_cancelled_unshipped
from orders.core.rules.mandate_rules import (
    Spend,
    check_mandate_limits,
    check_mandate_scope,
    remaining_after,
    usable_mandate,
)
from orders.core.spending.lost_spends import release_adopted_spend
from orders.core.spending.mandate_usage import Usage, day_of, read_usage, usage_within
from orders.handlers.base import ProviderPayment
from orders.models import Mandate, Operation, Order, Reservation


def reserve(
    operation: Operation, spend: Spend | None, *, earlier: Operation | None, now: datetime
) -> Rows:
    """Hold a new operation's amount under its locked mandate. `now` is the database's time.

    An operation that recovers an existing payment is never rejected.

    Raises:
        MandateError
    """
    if spend is None:
        return []
    assert operation.mandate is not None, "a spend has a mandate"
    is_unapproved = spend.is_unapproved or bool(operation.reference)
    if not is_unapproved:
        mandate = usable_mandate(operation.mandate, actor=operation.actor, now=now)
        check_mandate_scope(mandate, spend, currency=operation.currency, handler=operation.handler)
        _check_limits(mandate, spend, amount=operation.amount, now=now)
    reservation = Reservation(
        operation_id=operation.id,
        mandate_id=operation.mandate.id,
        day=spend.day or day_of(now, operation.mandate.time_zone),
        amount=operation.amount,
        held=0 if operation.is_excluded else operation.amount,
        is_purchase=not spend.increases,
        is_unapproved=is_unapproved,
        created_at=now,
        updated_at=now,
    )
    if earlier is None or not earlier.contradicted_by:
        return [reservation]
    if earlier._state.adding:  # an unsaved operation represents an orphan
        release_adopted_spend(operation)
    return [reservation, *count_late(earlier, 0)]


def _check_limits(mandate: Mandate, spend: Spend, *, amount: int, now: datetime) -> None:
    """A guarded statement sums the usage itself, once it has locked the mandate."""
    remaining = remaining_after(mandate, Usage(at=now), spend, amount=amount)
    fits_alone = all(left >= 0 for left in remaining.values())
    if not (fits_alone and usage_within(mandate, remaining, now=now).defer()):
        check_mandate_limits(mandate, read_usage(mandate.id, now=now), spend, amount=amount)


def count(operation: Operation, *, held: int = 0, spent: int = 0) -> Rows:
    """Set how much an operation holds and has spent. The rest of its amount is released."""
    return _change(operation, held=held, spent=spent)


def release(operation: Operation) -> Rows:
    """Release everything that an operation held, because it moved no money."""
    return count(operation)


def count_late(operation: Operation, amount: int) -> Rows:
    """Set how much moved after the operation had ended. It counts even above a limit."""
    return _change(operation, late=amount)


def sync_late_payment(charge: Operation, payment: ProviderPayment) -> Rows:
    """Count a late payment against its mandate, unless a retry, void or refund has released it."""
    if charge.mandate is None:
        return []
    attempts = Operation.objects.filter(root_id=charge.root_id).exclude(id=charge.id)
    is_recovered = attempts.filter(reference=charge.contradicted_by).exists()
    is_restored = payment.is_fully_reversed and (
        charge.mandate.refunds_restore or charge.mandate.owner_id or payment.status == "voided"
    )
    return count_late(charge, 0 if is_recovered or is_restored else payment.amount)


def sync_order_reservation(order: Order) -> None:
    """Save a locked order's capture, void or refund in its charge's reservation."""
    assert order.mandate is not None, "only an order under a mandate has a reservation"
    if order.is_excluded:
        return
    charge = order.operations.filter(type=Operation.Type.CHARGE, status=Operation.Status.SUCCEEDED)
    is_authorised = order.payment_status == Order.Payment.AUTHORIZED
    restored = order.amount_refunded if order.mandate.refunds_restore else 0
    if order.mandate.owner_id and is_cancelled_unshipped(order):
        restored = order.amount_refunded + order.amount_refunded_offline
    amounts = {
        "held": order.amount_total if is_authorised else 0,
        "spent": max(order.amount_captured - restored, 0),
    }
    changed = Reservation.objects.filter(operation__in=charge).exclude(**amounts)
    changed.update(**amounts, updated_at=Now())


def _change(operation: Operation, **amounts: int) -> Rows:
    """Return an update of the operation's reservation, if it has one, without reading the row.

    A statement can update a row only once, so further changes are merged into the pending update.
    """
    if not operation.has_reservation:
        return []
    if operation.is_excluded:
        amounts = dict.fromkeys(amounts, 0)
    row: Any = vars(operation).get("_reservation")
    if row is None:
        row = vars(operation)["_reservation"] = Reservation(
            operation_id=operation.id, held=-1, spent=-1, late=-1
        )
        row._state.adding = False
        track_changes(row)
    vars(row).update(amounts, updated_at=write_time())
    return [row]

"""Update an order's amounts and status, and reopen checkouts that have no payment.

The functions that change an order return the rows to write: the order, its audit entries and its
events. The caller's transaction must hold the order's lock.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial

from django.db.models import Q
from django.db.models.functions import Now

from idempotency.rows import Rows, write
from orders.accounting.order_account import uncaptured_reference
from orders.accounting.order_units import is_fully_shipped, parcel_id, parcels_of, units_of
from orders.accounting.refund_records import record_refunds
from orders.accounting.shipped_refunds import ships_despite_refund
from orders.accounting.shipping_holds import AFTER_RESTORE
from orders.accounting.store_lines import goods_for
from orders.base.json_documents import time_text
from orders.base.order_items import Parcel, Substitute
from orders.core import audit_entries, mail_events
from orders.core.audit_entries import Origin
from orders.core.events import order_updated
from orders.core.rules.item_rules import ItemChoice, released_by
from orders.core.rules.transitions import apply_transition, ends_refunded, preconditions
from orders.models import (
    CheckoutSession,
    ExternalMovement,
    Operation,
    Order,
    OrphanCharge,
)
from orders.models.orders import is_in_stock, is_refunded_in_full
from orders.payments.effects import refunded_items, stock
from orders.payments.effects.code_uses import return_code_uses
from orders.payments.effects.reservations import sync_order_reservation
from orders.search.searchable_fields import shipping_search

TIME_TO_PAY_FOR_SHIPPED = timedelta(days=14)


def captured(
    order: Order, amount: int, *, confirm: bool, items: ItemChoice | None = None, origin: Origin
) -> Rows:
    """Record a capture, of `items` if named. With `confirm`, confirm the order if it is in stock.

    Does nothing if a capture is already recorded. The payment may have been fully refunded in the
    provider's dashboard by now, and the order is then not confirmed.
    """
    if order.amount_captured:
        return []
    order.amount_captured, order.captured_at = amount, origin.now
    order.update_payment_status()
    if items:
        released, uncaptured = released_by(order, items), order.amount_total - amount
        if uncaptured or released.quantities:
            covers = {uncaptured_reference(order): uncaptured}
            refunded_items.without_refund(order, replace(released, covers=covers))
    entries: Rows = []
    confirm = confirm and not order.is_excluded
    if confirm and is_in_stock(order) and not is_refunded_in_full(order):
        entries.append(
            apply_transition(order, order.confirm, Order.Status.CONFIRMED, origin=origin)
        )
        entries += _ship_confirmed(order, origin=origin)
    receipt = mail_events.payment_captured(order, traceparent=origin.traceparent)
    notice = mail_events.items_removed(order, traceparent=origin.traceparent) if items else []
    return [*entries, *_update_statuses(order, origin=origin), *receipt, *notice]


def can_sync_captured(order: Order, amount: int) -> bool:
    """Whether the provider's captured amount may replace the order's: it must cover our refunds."""
    refunded_by_us = (
        order.amount_refunded - order.amount_refunded_externally + order.amount_refund_pending
    )
    return order.amount_captured > 0 and amount >= max(1, refunded_by_us)


def captured_amount_corrected(order: Order, amount: int, *, origin: Origin) -> Rows:
    """Correct the captured amount, after a further capture or a wrong manual resolution."""
    if amount > order.amount_captured:
        refunded_items.captured_more(order)
    order.amount_captured = amount
    return _update_statuses(order, origin=origin)


def confirm(order: Order, *, origin: Origin) -> Rows:
    """Confirm the order on the merchant's behalf."""
    rows = _manual_transition(
        order, order.confirm, Order.Status.CONFIRMED, "confirm", origin=origin
    )
    return [*rows, *_ship_confirmed(order, origin=origin)]


def _ship_confirmed(order: Order, *, origin: Origin) -> Rows:
    """Follow a store that has shipped the order. The database allows one transition per write."""
    if not is_fully_shipped(order):
        return []
    write([order])
    return complete_shipping(order, origin=origin)


def set_stock_available(order: Order, available: bool, *, origin: Origin) -> Rows:
    """Record whether the merchant has the goods in stock. Applies only to a `created` order."""
    if order.status != Order.Status.CREATED or order.stock_available == available:
        return []
    order.stock_available = available
    return order_updated(order, origin=origin)


def ship(
    order: Order,
    carrier: str | None,
    tracking_number: str | None,
    *,
    quantities: Mapping[int, int] | None = None,
    tracking_url: str | None = None,
    replaces: str | None = None,
    substitutes: Mapping[int, Substitute] | None = None,
    is_from_store: bool = False,
    goods: Mapping[int, int] | None = None,
    origin: Origin,
) -> Rows:
    """Add a parcel with these units of each line, or with all that are unshipped.

    A confirmed order is shipped once nothing is left to ship. A parcel that `replaces` another
    can have `substitutes`, by line. The caller takes its units from the stock. `goods` are the
    contents by the store's lines, if the store has listed them.
    """
    if quantities is None:
        quantities = {line.index: line.unshipped for line in units_of(order) if line.unshipped}
    parcels = parcels_of(order)
    parcel = Parcel(
        id=parcel_id(order, len(parcels) + 1),
        line_items=[{"index": i, "quantity": count} for i, count in sorted(quantities.items())],
        carrier=carrier,
        tracking_number=tracking_number,
        tracking_url=tracking_url,
        shipped_at=time_text(origin.now),
        delivered_at=None,
    )
    if is_from_store:
        parcel["source"] = "store"
    if replaces:
        parcel["replaces"] = replaces
        for item in parcel["line_items"]:
            if substitute := (substitutes or {}).get(item["index"]):
                item["substitute"] = substitute
    elif ships_despite_refund(order, quantities):
        parcel["despite_refund"] = True
    if order.store_lines and not replaces:
        packed = sorted((goods or goods_for(order, quantities)).items())
        parcel["store_items"] = [{"index": i, "quantity": count} for i, count in packed]
    order.parcels = [*parcels, parcel]
    order.carrier, order.tracking_number = carrier, tracking_number
    if order.status == Order.Status.CONFIRMED and is_fully_shipped(order):
        rows = _manual_transition(
            order, _shipping(order), Order.Status.SHIPPED, "ship", origin=origin
        )
    else:
        entry = audit_entries.of_order(order, "ship", origin=origin)
        rows = [entry, *order_updated(order, origin=origin)]
    order.search = shipping_search(order)
    if is_from_store and not replaces and AFTER_RESTORE.intersection(order.noted_holds or ()):
        return rows  # the buyer may have had this email before the restore
    return rows + mail_events.parcel_shipped(order, parcel["id"], traceparent=origin.traceparent)


def complete_shipping(order: Order, *, origin: Origin) -> Rows:
    """Mark the order as shipped if the units that are in no parcel have been refunded."""
    if order.status == Order.Status.CONFIRMED and is_fully_shipped(order):
        return [apply_transition(order, _shipping(order), Order.Status.SHIPPED, origin=origin)]
    return []


def _shipping(order: Order) -> Callable[[], None]:
    return partial(order.ship, carrier=order.carrier, tracking_number=order.tracking_number)


def _manual_transition(
    order: Order, transition: Callable[[], None], to_status: str, action: str, *, origin: Origin
) -> Rows:
    from_status, checks = order.status, preconditions(order, to_status)
    transition()
    entry = audit_entries.of_order(
        order,
        action,
        origin=origin,
        from_status=from_status,
        to_status=to_status,
        preconditions=checks,
    )
    return [entry, *order_updated(order, origin=origin)]


def voided(order: Order, *, has_expired: bool = False, origin: Origin) -> Rows:
    """Record that the authorisation was released, and cancel the order. Safe to repeat."""
    if order.payment_status == Order.Payment.VOIDED:
        return []
    order.payment_status = Order.Payment.VOIDED
    entry = apply_transition(order, order.cancel, Order.Status.CANCELLED, origin=origin)
    charge = Operation.objects.get(
        order=order, type=Operation.Type.CHARGE, status=Operation.Status.SUCCEEDED
    )
    charge.released_at = origin.now
    charge.reversal_reason = Operation.EXPIRED if has_expired else ""
    charge.save(update_fields=["released_at", "reversal_reason"])
    if order.checkout.pricing is not None:
        stock.release(order.checkout, is_test=order.livemode is False)
    if order.mandate_id:
        sync_order_reservation(order)
    notices = mail_events.order_voided(order, charge, traceparent=origin.traceparent)
    return [entry, *order_updated(order, origin=origin), *notices]


def reopen(checkout: CheckoutSession, order: Order, *, now: datetime) -> None:
    """Reopen a checkout whose authorisation the provider released without a void from Sarvex.

    The checkout stays completed after a restore, because the database may have lost a void, and a
    voided purchase is not sold again. It also stays completed if a successful charge has a second
    payment, which can never get an order. If another charge has paid or may have paid for the
    checkout, it returns to `completing`.
    """
    if checkout.merchant.is_restoring():
        return
    charges = checkout.operations.filter(
        type=Operation.Type.CHARGE, status=Operation.Status.SUCCEEDED, contradiction_ended_at=None
    )
    was_paid_twice = charges.exclude(contradicted_by="").exists()
    if checkout.status == CheckoutSession.Status.COMPLETED and not was_paid_twice:
        give_up_lost_charges(checkout)
        checkout.reopen()
        if order.parcels and not checkout.shipped_order:
            checkout.shipped_order = order.name
        if checkout.shipped_order and not checkout.is_rebuilt:  # a rebuilt one cannot be paid
            checkout.expires_at = max(checkout.expires_at, now + TIME_TO_PAY_FOR_SHIPPED)
        write([checkout])
        if _is_held(checkout):
            checkout.begin()
            write([checkout])


def reopen_unless_held(checkout: CheckoutSession, *, ended_charge: Operation | None = None) -> None:
    """Reopen a `completing` checkout, unless a charge has paid for it or may have.

    `ended_charge` has ended without moving money, but its new status may not be saved yet.
    """
    if checkout.status == CheckoutSession.Status.COMPLETING and not _is_held(
        checkout, ended_charge
    ):
        checkout.reopen()
        if checkout.pricing is not None:
            stock.release(checkout)


def give_up_lost_charges(checkout: CheckoutSession) -> None:
    """Release a checkout's recovered orphan charges, so that their keys cannot buy again.

    If a user created the order, no idempotency record has the original request's key.
    """
    recovered = OrphanCharge.objects.filter(operation__checkout=checkout)
    recovered.update(operation=None, released_at=Now())


def _is_held(checkout: CheckoutSession, ended_charge: Operation | None = None) -> bool:
    """Whether a charge has paid for a checkout that is not completed, or may have."""
    unsuccessful = Q(status__in=[Operation.Status.FAILED, Operation.Status.CANCELLED])
    if ended_charge is not None:
        unsuccessful |= Q(id=ended_charge.id)
    charges = checkout.operations.filter(type=Operation.Type.CHARGE, released_at=None)
    return (
        charges.exclude(unsuccessful).exists()
        or Operation.late_charges().filter(checkout=checkout).exists()
        or OrphanCharge.holds(checkout)
    )


def refunded(order: Order, amount: int, *, origin: Origin) -> Rows:
    """Move an amount from pending to refunded. A full refund marks the order as refunded."""
    order.amount_refund_pending -= amount
    order.amount_refunded += amount
    return _update_statuses(order, origin=origin)


def items_changed(order: Order, *, origin: Origin) -> Rows:
    """Record a change of units that changes no amount. Nothing may be left to ship."""
    record_refunds(order)
    return _update_statuses(order, origin=origin)


def refund_failed(order: Order, amount: int, *, origin: Origin) -> Rows:
    """Release the pending amount of a failed refund."""
    order.amount_refund_pending -= amount
    return order_updated(order, origin=origin)


def refund_reversed(order: Order, amount: int, *, origin: Origin) -> Rows:
    """Undo a successful refund that the bank has reversed. The order keeps its status."""
    order.amount_refunded -= amount
    return _update_statuses(order, origin=origin)


def count_external(order: Order, *, origin: Origin) -> Rows:
    """Recompute the order's totals of external refunds and disputes.

    Only those that pass `ExternalMovement.counts_in` are included.
    """
    movements = [
        movement
        for movement in order.external_movements.all()
        if movement.counts_in(order.currency)
    ]
    refunded = sum(
        movement.amount for movement in movements if movement.kind == ExternalMovement.Kind.REFUND
    )
    disputed = sum(
        movement.amount for movement in movements if movement.kind == ExternalMovement.Kind.DISPUTE
    )
    if (refunded, disputed) == (
        order.amount_refunded_externally,
        order.amount_disputed,
    ) and not ends_refunded(order):
        return []
    order.amount_refunded += refunded - order.amount_refunded_externally
    order.amount_refunded_externally, order.amount_disputed = refunded, disputed
    return _update_statuses(order, origin=origin)


def _update_statuses(order: Order, *, origin: Origin) -> Rows:
    """Recompute the payment status. A refund ends the order once no money or item is left."""
    order.update_payment_status()
    entries: Rows = []
    if ends_refunded(order):
        entries.append(apply_transition(order, order.refund, Order.Status.REFUNDED, origin=origin))
    entries += complete_shipping(order, origin=origin)
    if order.mandate_id:
        sync_order_reservation(order)
    return_code_uses(order)
    return [*entries, *order_updated(order, origin=origin)]

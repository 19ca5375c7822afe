"""Record what a store has shipped."""

from __future__ import annotations

from idempotency.rows import write
from orders.base import storable
from orders.core import audit_lines, events
from orders.core.audit_lines import Origin
from orders.core.hold_overrides import override_entries
from orders.core.order_units import parcels_of
from orders.core.shipping_holds import shipping_holds
from orders.models import Order, StoreOrder
from orders.models.orders import is_captured
from orders.payments.effects import balance
from orders.search.searchable_fields import shipping_search
from orders.stores.holds import packed_units
from orders.stores.records import StoredOrder, StoredStatus


def apply_shipment(order: Order, row: StoreOrder, stored: StoredOrder, *, origin: Origin) -> None:
    """Record the store's shipment. It has already happened, so it overrides any holds."""
    if stored.status != StoredStatus.SHIPPED or not is_captured(order):
        return
    if order.status == Order.Status.CREATED:
        order.stock_available = True
        write(balance.confirm(order, origin=origin))
    carrier = storable.text(stored.carrier, most=100) or None
    number = storable.text(stored.tracking_number, most=200) or None
    is_confirmed = order.status == Order.Status.CONFIRMED
    is_recorded = any(parcel.get("source") == "store" for parcel in order.parcels or ())
    if is_confirmed and not is_recorded and (units := packed_units(order, row, stored)):
        if number and not _is_new(order, number):  # it belongs to an earlier parcel
            carrier = number = None
        holds = shipping_holds(order)
        rows = override_entries(order, holds, despite=[hold.code for hold in holds], origin=origin)
        rows += balance.ship(
            order, carrier, number, quantities=units, is_from_store=True, origin=origin
        )
        write(rows)
    elif number and (order.status == Order.Status.SHIPPED or (is_confirmed and is_recorded)):
        *earlier, last = parcels_of(order)
        if last["tracking_number"] or "replaces" in last or not _is_new(order, number):
            return
        order.carrier, order.tracking_number = carrier or last["carrier"], number
        if order.parcels:
            order.parcels = [
                *earlier,
                {**last, "carrier": order.carrier, "tracking_number": number},
            ]
        order.search = shipping_search(order)
        facts = {"carrier": order.carrier, "tracking_number": number}
        entry = audit_lines.of_order(order, "add_tracking", origin=origin, handler_response=facts)
        write([entry, *events.order_updated(order, origin=origin)])


def _is_new(order: Order, tracking_number: str) -> bool:
    """Whether no parcel has the number, or had it before a correction."""
    return not (
        any(parcel["tracking_number"] == tracking_number for parcel in parcels_of(order))
        or order.shipping_corrections.filter(
            previous__contains={"tracking_number": tracking_number}
        ).exists()
    )

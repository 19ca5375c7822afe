"""Rules for when a buyer can make a request, and when it no longer applies."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from datetime import datetime
from enum import StrEnum

from django.utils.translation import gettext_noop

from orders.accounting.order_units import has_shipped, parcels_of, units_of
from orders.accounting.replacements import exchanged_units, last_shipped_at
from orders.accounting.shipments import is_pickup
from orders.base.json_documents import time_text
from orders.core.rules.address_request_rules import address_obstacle
from orders.core.rules.item_rules import quantities_of
from orders.core.rules.withdrawal_rules import delivery_owed, withdrawn_units
from orders.models import Order, OrderRequest

Type, Status = OrderRequest.Type, OrderRequest.Status

MAX_REQUESTS = 5  # a message in `request_obstacle` repeats it


class Closure(StrEnum):
    """Why a request no longer applies."""

    CANCELLED = "cancelled"
    REFUNDED = "refunded"
    DISPUTED = "disputed"
    SHIPPED = "shipped"
    ITEMS_REFUNDED = "items-refunded"
    WITHDRAWN = "withdrawn"
    EXCHANGED = "exchanged"
    REPLACED = "replaced"

    @property
    def decided_by(self) -> str:
        """A closed request is stored as declined by this actor."""
        is_plain = self in (Closure.WITHDRAWN, Closure.EXCHANGED, Closure.REPLACED)
        return f"system:{self}" if is_plain else f"system:order-{self}"


STORED_CLOSURES = {closure.decided_by: closure for closure in Closure}
CLOSURE_MESSAGES = {
    Closure.CANCELLED: gettext_noop("The order is already cancelled."),
    # A refund from the provider's dashboard counts while it is pending.
    Closure.REFUNDED: gettext_noop("The merchant has already issued a full refund."),
    Closure.DISPUTED: gettext_noop("The payment is disputed, so the bank decides about the money."),
    Closure.SHIPPED: gettext_noop("The order has shipped. Ask for a return instead."),
    Closure.ITEMS_REFUNDED: gettext_noop("The items are already refunded."),
    Closure.WITHDRAWN: gettext_noop("It was withdrawn, or replaced by a newer request."),
    Closure.EXCHANGED: gettext_noop("The items were exchanged."),
    Closure.REPLACED: gettext_noop("The merchant has sent a replacement instead."),
}


def closure_message(closure: Closure, request_type: str, order: Order) -> str:
    if closure == Closure.SHIPPED and is_pickup(order):
        return gettext_noop("The order was collected. Ask for a return instead.")
    if (closure, request_type) == (Closure.SHIPPED, Type.ADDRESS):
        return gettext_noop("The order has shipped. Contact the merchant about its address.")
    return CLOSURE_MESSAGES[closure]


def order_closure(order: Order, request_type: str) -> Closure | None:
    """Return why no request of this type applies to the order. A pending refund is no reason."""
    if order.status == Order.Status.CANCELLED:
        return Closure.CANCELLED
    if 0 < order.amount_captured <= order.amount_refunded + order.amount_refunded_offline:
        return Closure.REFUNDED
    if order.is_free and order.status == Order.Status.REFUNDED:
        return Closure.CANCELLED
    if order.amount_disputed and not order.amount_refundable:
        return Closure.DISPUTED
    is_too_late = request_type != Type.RETURN and has_shipped(order)
    return Closure.SHIPPED if is_too_late else None


def closure_of(request: OrderRequest) -> Closure | None:
    """Return why a request is closed, also if that is not stored yet."""
    if request.status != Status.PENDING:
        return STORED_CLOSURES.get(request.decided_by)
    if request.withdrawal:
        return _withdrawal_closure(request)
    closure = order_closure(request.order, request.type)
    if closure == Closure.SHIPPED and not _has_shipped_since(request):
        return Closure.ITEMS_REFUNDED
    if closure:
        return closure
    return _items_closure(request) if request.line_items else None


def _withdrawal_closure(request: OrderRequest) -> Closure | None:
    """A withdrawal outlasts a shipment and a dispute, and stays open while delivery is owed."""
    closure = order_closure(request.order, Type.RETURN)
    if closure in (Closure.CANCELLED, Closure.REFUNDED):
        return closure
    return None if delivery_owed(request) else _items_closure(request)


def _items_closure(request: OrderRequest) -> Closure | None:
    lines = units_of(request.order)
    if requested_units(request) or any(lines[item["index"]].pending for item in request.line_items):
        return None
    if request.withdrawal:
        return Closure.ITEMS_REFUNDED
    exchanged = exchanged_units(request.order)
    for item in request.line_items:
        line = lines[item["index"]]
        if request.type == Type.CANCEL:
            if line.removed - item["removed_before"] < item["quantity"]:
                return Closure.SHIPPED
        elif exchanged[line.index] > item.get("exchanged_before", 0):
            return Closure.EXCHANGED
    return Closure.REPLACED if replaced_units(request) else Closure.ITEMS_REFUNDED


def _has_shipped_since(request: OrderRequest) -> bool:
    """If not, a refund of the unshipped items has completed the order."""
    order = request.order
    shipped_at = last_shipped_at(order)
    if not (shipped_at and any(line.removed for line in units_of(order))):
        return True
    return datetime.fromisoformat(shipped_at) >= request.created_at


def is_open(request: OrderRequest) -> bool:
    """Whether the request awaits the merchant's decision."""
    return request.status == Status.PENDING and closure_of(request) is None


def requested_units(request: OrderRequest) -> dict[int, int]:
    """Return a request's units by line, less those that refunds and replacements have taken since.

    A cancellation is only for unshipped units, and for all of them if it names none.
    """
    if request.withdrawal:
        return withdrawn_units(request)
    lines, exchanged = units_of(request.order), exchanged_units(request.order)
    is_whole = request.type == Type.CANCEL and not request.line_items
    left = {line.index: line.to_ship for line in lines if is_whole}
    cancelled = cancelled_units(request) if request.type == Type.CANCEL else {}
    replaced = replaced_units(request)
    for item in request.line_items:
        line = lines[item["index"]]
        if request.type == Type.CANCEL:
            taken, limit = cancelled.get(line.index, 0), line.to_ship
        else:
            taken = max(line.shipped - line.returnable - item["returned_before"], 0)
            exchanged_since = exchanged[line.index] - item.get("exchanged_before", 0)
            taken += max(exchanged_since, replaced[line.index])
            limit = line.returnable
        left[line.index] = min(item["quantity"] - max(taken, 0), limit)
    return {index: quantity for index, quantity in left.items() if quantity > 0}


def replaced_units(request: OrderRequest) -> Counter[int]:
    """Return a return's units that were replaced since it was made. A withdrawal has none.

    A replacement that is itself sent again counts once.
    """
    if request.type != Type.RETURN or request.withdrawal:
        return Counter()
    made_at, units = str(time_text(request.created_at)), Counter[int]()
    later = {p["id"]: p for p in parcels_of(request.order) if (p["shipped_at"] or "") > made_at}
    for parcel in later.values():
        if "replaces" in parcel and parcel["replaces"] not in later:
            units.update(quantities_of(parcel["line_items"]))
    return units & Counter(quantities_of(request.line_items))


def cancelled_units(request: OrderRequest) -> dict[int, int]:
    """Return the units of a cancellation's `line_items` that refunds have taken since, by line."""
    lines, units = units_of(request.order), {}
    for item in request.line_items:
        line = lines[item["index"]]
        taken = line.removed + line.removing - item["removed_before"]
        if taken > 0:
            units[line.index] = min(taken, item["quantity"])
    return units


def is_full_cancellation(request: OrderRequest) -> bool:
    """Whether a cancellation leaves nothing to ship."""
    to_ship = {line.index: line.to_ship for line in units_of(request.order) if line.to_ship}
    return requested_units(request) == to_ship


def request_obstacle(order: Order, request_type: str, earlier: Sequence[OrderRequest]) -> str:
    """Return why the buyer cannot make a request now, and what to do instead; "" if they can.

    An open request of the same type is no reason, because the new one replaces it.
    """
    if closure := order_closure(order, request_type):
        return closure_message(closure, request_type, order)
    # Address requests are counted apart, so that they never block a cancellation or a return.
    is_address = request_type == Type.ADDRESS
    related = [request for request in earlier if (request.type == Type.ADDRESS) == is_address]
    for request in filter(is_open, related):
        if request.type == request_type and not request.withdrawal:
            continue
        if not request.approved_at:
            return gettext_noop(
                "The order already has a request. Wait for the merchant's decision."
            )
        if request_type == Type.RETURN:
            return gettext_noop(
                "The order has an approved return. Wait until its items have arrived."
            )
    if len(related) >= MAX_REQUESTS:
        return gettext_noop("An order can have only 5 requests. Contact the merchant.")
    if order.amount_captured and not order.amount_refundable:
        return gettext_noop("A refund of the order is in progress. Wait for its result.")
    if request_type != Type.RETURN:
        if any(map(is_accepted_cancellation, earlier)):
            return gettext_noop("The merchant has already accepted a cancellation.")
        return address_obstacle(order) if is_address else ""
    return _return_obstacle(order)


def _return_obstacle(order: Order) -> str:
    lines = units_of(order)
    if not any(line.shipped for line in lines):
        if is_pickup(order):
            return gettext_noop("Nothing was collected yet. Ask to cancel the order instead.")
        return gettext_noop("Nothing has shipped yet. Ask to cancel the order instead.")
    if any(line.returnable for line in lines):
        return ""
    if is_pickup(order):
        return gettext_noop("No collected item is left to return.")
    return gettext_noop("No shipped item is left to return.")


def is_accepted_cancellation(request: OrderRequest) -> bool:
    """A request that is accepted for only some units leaves the others to ship."""
    is_accepted = (request.type, request.status) == (Type.CANCEL, Status.ACCEPTED)
    return is_accepted and not request.received_items

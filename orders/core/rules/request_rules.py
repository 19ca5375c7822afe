"""Rules for when a buyer can make a request, and when it no longer applies."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from enum import StrEnum

from django.utils.translation import gettext_noop

from orders.accounting.order_units import units_of
from orders.accounting.replacements import last_shipped_at
from orders.accounting.shipments import is_pickup
from orders.core.rules.address_request_rules import address_obstacle
from orders.core.rules.withdrawal_rules import delivery_owed, withdrawn_units
from orders.models import Order, OrderRequest

Type, Status = OrderRequest.Type, OrderRequest.Status

MAX_REQUESTS = 5  # a message in `request_obstacle` repeats it
# A closed request is stored as declined, with this prefix and its `Closure` in `decided_by`.
CLOSED_BY = "system:order-"
# It lacks the prefix, because 0.4.0 fails on a `Closure` that it does not know.
WITHDRAWN_BY = "system:withdrawn"


class Closure(StrEnum):
    """Why a request no longer applies."""

    CANCELLED = "cancelled"
    REFUNDED = "refunded"
    DISPUTED = "disputed"
    SHIPPED = "shipped"
    ITEMS_REFUNDED = "items-refunded"
    WITHDRAWN = "withdrawn"


CLOSURE_MESSAGES = {
    Closure.CANCELLED: gettext_noop("The order is already cancelled."),
    # A refund from the provider's dashboard counts while it is pending.
    Closure.REFUNDED: gettext_noop("The merchant has already issued a full refund."),
    Closure.DISPUTED: gettext_noop("The payment is disputed, so the bank decides about the money."),
    Closure.SHIPPED: gettext_noop("The order has shipped. Ask for a return instead."),
    Closure.ITEMS_REFUNDED: gettext_noop("The items are already refunded."),
    Closure.WITHDRAWN: gettext_noop("It was withdrawn, or replaced by a newer request."),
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
    if order.amount_disputed and not order.amount_refundable:
        return Closure.DISPUTED
    is_too_late = request_type != Type.RETURN and order.status == Order.Status.SHIPPED
    return Closure.SHIPPED if is_too_late else None


def closure_of(request: OrderRequest) -> Closure | None:
    """Return why a request is closed, also if that is not stored yet."""
    if request.decided_by == WITHDRAWN_BY:
        return Closure.WITHDRAWN
    if request.decided_by.startswith(CLOSED_BY):
        return Closure(request.decided_by.removeprefix(CLOSED_BY))
    if request.status != Status.PENDING:
        return None
    if request.withdrawal:
        return _withdrawal_closure(request)
    closure = order_closure(request.order, request.type)
    if closure == Closure.SHIPPED and not _has_shipped_since(request):
        return Closure.ITEMS_REFUNDED
    if closure:
        return closure
    return _items_closure(request) if request.type == Type.RETURN else None


def _withdrawal_closure(request: OrderRequest) -> Closure | None:
    """A withdrawal outlasts a shipment and a dispute, and stays open while delivery is owed."""
    closure = order_closure(request.order, Type.RETURN)
    if closure in (Closure.CANCELLED, Closure.REFUNDED):
        return closure
    return None if delivery_owed(request) else _items_closure(request)


def _items_closure(request: OrderRequest) -> Closure | None:
    if units_to_return(request):
        return None
    lines = units_of(request.order)
    is_undecided = any(lines[item["index"]].pending for item in request.line_items)
    return None if is_undecided else Closure.ITEMS_REFUNDED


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


def units_to_return(request: OrderRequest) -> dict[int, int]:
    """Return a return's units by line, less the shipped units that refunds have taken since."""
    if request.withdrawal:
        return withdrawn_units(request)
    lines, left = units_of(request.order), {}
    for item in request.line_items:
        line = lines[item["index"]]
        returned_since = max(line.shipped - line.returnable - item["returned_before"], 0)
        left[line.index] = min(item["quantity"] - returned_since, line.returnable)
    return {index: quantity for index, quantity in left.items() if quantity > 0}


def request_obstacle(order: Order, request_type: str, earlier: Sequence[OrderRequest]) -> str:
    """Return why the buyer cannot make a request now, and what to do instead; "" if they can."""
    if closure := order_closure(order, request_type):
        return closure_message(closure, request_type, order)
    # Address requests are counted apart, so that they never block a cancellation or a return.
    is_address = request_type == Type.ADDRESS
    related = [request for request in earlier if (request.type == Type.ADDRESS) == is_address]
    for request in () if is_address else filter(is_open, related):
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
    """A withdrawal that is accepted for only some units leaves the others to ship."""
    is_accepted = (request.type, request.status) == (Type.CANCEL, Status.ACCEPTED)
    return is_accepted and not request.received_items

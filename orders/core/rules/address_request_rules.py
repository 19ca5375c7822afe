"""Rules for changing an order's address, and for when the buyer must confirm the change."""

from __future__ import annotations

from collections.abc import Mapping

from django.utils.translation import gettext_noop

from orders.accounting.order_units import digital_lines
from orders.accounting.shipments import paid_option
from orders.base.erased import is_known_address
from orders.base.geography.addresses import RECIPIENT_FIELDS, place_of
from orders.base.geography.countries import fold
from orders.models import Order, OrderRequest

OTHER_COUNTRY = gettext_noop(
    "The order's tax and shipping were priced for another country. Cancel it and order again."
)


def address_obstacle(order: Order, address: Mapping[str, str] | None = None) -> str:
    """Return why the order cannot be sent to `address`, or to any other; "" if it can."""
    current, option = order.shipping_address, paid_option(order.checkout)
    if (option and option.pickup) or len(digital_lines(order)) == len(order.line_items):
        return gettext_noop("The order is not delivered to an address.")
    if not all(map(is_known_address, filter(None, [current, dict(address or {})]))):
        return gettext_noop("The buyer's personal data was erased.")
    country = place_of(current).get("country")
    return OTHER_COUNTRY if address and country not in (None, place_of(address)["country"]) else ""


def needs_buyer(request: OrderRequest) -> bool:
    """Whether the request has an address or recipient that the buyer has not approved."""
    if request.type != OrderRequest.Type.ADDRESS or request.confirmed_at:
        return False
    order, new, old = request.order, request.shipping_address, request.order.shipping_address
    return place_of(new) != place_of(old) or recipient_of(order, new) != recipient_of(order, old)


def recipient_of(order: Order, address: Mapping[str, str] | None) -> str:
    """Return a value that is equal for all spellings of the name and company on the parcel."""
    name, company = ((address or {}).get(field) for field in RECIPIENT_FIELDS)
    name = fold(name or order.buyer.get("name") or "")
    return f"{name}, {fold(company)}" if company else name

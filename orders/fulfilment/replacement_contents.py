"""Decide which units of a lost or broken parcel are sent again. Makes no query."""

from __future__ import annotations

from collections.abc import Mapping

from orders.accounting.line_items import line_name
from orders.accounting.order_units import parcels_of
from orders.accounting.replacements import resendable_units
from orders.errors import Invalid
from orders.fulfilment.parcel_contents import require_units, shipping_error
from orders.models import Order

NOTHING_TO_RESEND = "The parcel has no goods that are not refunded or already sent again."


def replacement_contents(
    order: Order, parcel_id: str, quantities: Mapping[int, int] | None, tracking_number: str | None
) -> dict[int, int]:
    """Return the `quantities` if they can be sent again, or for None all units that can.

    Raises:
        Invalid: the order has no such parcel or line, or `quantities` has no unit.
        InvalidTransition: the units are refunded or replaced, or the replacement is recorded.
    """
    parcels = {parcel["id"]: parcel for parcel in parcels_of(order)}
    if parcel_id not in parcels:
        message = "The order has no shipment with this id."
        raise Invalid(message, errors={"replaces": [message]})
    require_units(order, quantities)
    allowed = resendable_units(order, parcels[parcel_id])
    if not allowed:
        raise shipping_error(order, NOTHING_TO_RESEND)
    earlier = [(parcel.get("replaces"), parcel["tracking_number"]) for parcel in parcels.values()]
    if tracking_number and (parcel_id, tracking_number) in earlier:
        raise shipping_error(order, "A replacement already has this tracking number.")
    for index, wanted in (quantities or {}).items():
        if wanted > (limit := allowed.get(index, 0)):
            name = line_name(order.line_items[index])
            raise shipping_error(order, f"{limit} of {name} can be sent again, not {wanted}.")
    return dict(quantities or allowed)

"""Check a correction to a parcel or a shipping address. Makes no query."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, cast

from orders.accounting.order_units import digital_lines
from orders.accounting.shipments import paid_option, shipments_of
from orders.base.geography.addresses import missing_fields, state_conflict, wrong_fields
from orders.base.json_documents import time_text
from orders.base.order_items import Parcel
from orders.base.tracking_links import Address, custom_link, with_link
from orders.errors import Invalid
from orders.fulfilment.tracking_numbers import clean_tracking_number
from orders.models import Order

SHIPMENT_FIELDS = ("carrier", "tracking_number", "tracking_url", "delivered_at")
CLOCK_SKEW = timedelta(minutes=5)


def named_parcel(order: Order, changes: Mapping[str, Any]) -> Parcel | None:
    """Return the parcel with the `shipment_id` in `changes`, or else the newest, if any."""
    parcels = {parcel["id"]: parcel for parcel in shipments_of(order)}
    if "shipment_id" in changes:
        if changes["shipment_id"] not in parcels:
            raise _invalid("shipment_id", "The order has no shipment with this id.")
        return parcels[changes["shipment_id"]]
    if "delivered_at" in changes and len(parcels) > 1:
        raise _invalid("shipment_id", "The order has several shipments. Send a shipment_id.")
    return next(reversed(parcels.values()), None)


def parcel_values(order: Order, changes: Mapping[str, Any], *, now: datetime) -> dict[str, Any]:
    """Return the `SHIPMENT_FIELDS` in `changes` as a parcel stores them."""
    values = {name: changes[name] or None for name in SHIPMENT_FIELDS if name in changes}
    if number := values.get("tracking_number"):
        values["tracking_number"] = clean_tracking_number(number)
    if delivered_at := values.get("delivered_at"):
        if delivered_at > now + CLOCK_SKEW:
            raise _invalid("delivered_at", "The delivery cannot be in the future.")
        # Not compared with `shipped_at`: a parcel may be recorded after it has arrived.
        if delivered_at < order.created_at - CLOCK_SKEW:
            raise _invalid("delivered_at", "The delivery cannot be before the order was placed.")
        values["delivered_at"] = time_text(delivered_at)
    return values


def corrected_parcel(parcel: Parcel, values: Mapping[str, Any], address: Address = None) -> Parcel:
    """Apply `parcel_values`. Drop a link that contains a replaced tracking number."""
    link, number = custom_link(parcel, address), parcel["tracking_number"]
    if link and number and number in link and values.get("tracking_number", number) != number:
        link = None
    return with_link(cast("Parcel", {**parcel, "tracking_url": link, **values}), address)


def address_errors(order: Order, address: Mapping[str, str]) -> dict[str, str]:
    """Return a message for each field that the order's checkout would have rejected.

    Only checkouts that a store prices have rules for their address.
    """
    checkout = order.checkout
    if checkout.pricing is None:
        return {}
    option = paid_option(checkout)
    has_goods = len(digital_lines(order)) < len(order.line_items)
    missing = missing_fields(address) if has_goods and not (option and option.pickup) else []
    wrong = {
        name: "No such country." if name == "country" else "This is not valid in this country."
        for name in wrong_fields(address)
    }
    return dict.fromkeys(missing, "This field is required.") | wrong | state_conflict(address)


def require_valid_address(order: Order, address: Mapping[str, str]) -> None:
    """Raise `Invalid` with the `address_errors`, if there are any."""
    if errors := address_errors(order, address):
        raise Invalid(
            f"Correct the shipping address's {' and '.join(errors)}.",
            errors={f"shipping_address.{name}": [message] for name, message in errors.items()},
        )


def _invalid(field: str, message: str) -> Invalid:
    return Invalid(message, errors={field: [message]})

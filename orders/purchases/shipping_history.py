"""History details for shipping, which stay the same when the order is corrected later."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

from audit.models import MutationAttempt
from orders.accounting.order_units import parcels_of
from orders.accounting.replacements import parcel_purpose
from orders.accounting.shipments import item_names
from orders.base.erased import ERASED
from orders.core.messages.wording import address_lines
from orders.models import Order, ShippingCorrection

LABELS = {
    "carrier": "Carrier",
    "tracking_number": "Tracking number",
    "tracking_url": "Tracking link",
    "delivered_at": "Delivery date",
    "shipping_address": "Shipping address",
}


def shipping_details(lines: Iterable[MutationAttempt], orders: Iterable[Order]) -> dict[str, str]:
    """Return the detail of each "shipped" entry and each correction, by mutation id.

    Only a purchase with corrections costs a query.
    """
    succeeded = sorted(
        (entry for entry in lines if entry.local_status == "succeeded"), key=lambda entry: entry.id
    )
    details: dict[str, str] = {}
    for order in orders:
        own = [entry for entry in succeeded if entry.order_id == order.id]
        if any(entry.mutation_type == ShippingCorrection.MUTATION_TYPE for entry in own):
            for correction in order.shipping_corrections.all():
                details[correction.mutation_id] = describe_correction(correction)
        details.update(_shipped(order, own))
    return details


def describe_correction(correction: ShippingCorrection) -> str:
    """Return one sentence for each changed field, with its old and new value."""
    sentences = []
    if parcel_id := correction.corrected.get("shipment_id"):
        sentences.append(f"Parcel {parcel_id.rpartition('_')[2]}.")
    for name, label in LABELS.items():
        if name not in correction.corrected:
            continue
        old, new = (
            _day(values[name], correction.order) if name == "delivered_at" else _text(values[name])
            for values in (correction.previous, correction.corrected)
        )
        if old and new:
            sentences.append(f"{label} changed from “{old}” to “{new}”.")
        elif name == "delivered_at" and new:
            sentences.append(f"Delivered on {new}.")
        else:
            sentences.append(f"{label} “{old or new}” {'removed' if old else 'added'}.")
    if "buyer" in correction.previous | correction.corrected:
        old, new = (
            values.get("buyer", {}).get("email", ERASED)
            for values in (correction.previous, correction.corrected)
        )
        sentences.append(
            f"Email changed from “{old}” to “{new}”." if old else f"Email “{new}” added."
        )
    return " ".join(sentences)


def _shipped(order: Order, entries: list[MutationAttempt]) -> Iterator[tuple[str, str]]:
    """Undo the later changes, newest first, to find each parcel as it was shipped."""
    parcels: list[dict[str, Any]] = [dict(parcel) for parcel in parcels_of(order)]
    ordered = sum(item["quantity"] for item in order.line_items)
    for entry in reversed(entries):
        if not parcels:
            return
        facts = entry.handler_response
        if entry.mutation_type in (ShippingCorrection.MUTATION_TYPE, "add_tracking"):
            named = (parcel for parcel in parcels if parcel["id"] == facts.get("shipment_id"))
            next(named, parcels[-1]).update(facts.get("previous", {"tracking_number": None}))
        elif entry.mutation_type == "ship":
            parcel = parcels.pop()
            number, items = parcel["tracking_number"], parcel["line_items"]
            is_whole = sum(item["quantity"] for item in items) == ordered
            contents = "" if is_whole else ", ".join(item_names(order, items))
            purpose = parcel_purpose(parcels_of(order)[len(parcels)])
            tracking = filter(None, [parcel["carrier"], number and f"tracking number {number}"])
            yield (
                entry.mutation_id,
                " · ".join(filter(None, [purpose, contents, ", ".join(tracking)])),
            )


def _day(text: str | None, order: Order) -> str:
    """Omit the time, which is nominal for a date that a user has entered."""
    if not text:
        return ""
    moment = datetime.fromisoformat(text).astimezone(ZoneInfo(order.merchant.time_zone))
    return f"{moment.day} {moment:%b %Y}"


def _text(value: dict[str, Any] | str | None) -> str:
    return ", ".join(address_lines(value)) if isinstance(value, dict) else value or ""

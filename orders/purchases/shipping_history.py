"""History details for shipping, which stay the same when the order is corrected later."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from audit.models import MutationAttempt
from orders.core.wording import address_lines
from orders.models import Order, ShippingCorrection

LABELS = {
    "carrier": "Carrier",
    "tracking_number": "Tracking number",
    "shipping_address": "Shipping address",
}


def shipping_details(lines: Iterable[MutationAttempt], orders: Iterable[Order]) -> dict[str, str]:
    """Return the detail of each "shipped" entry and each correction, by mutation id.

    Only a purchase with corrections costs a query.
    """
    succeeded = sorted(
        (line for line in lines if line.local_status == "succeeded"), key=lambda line: line.id
    )
    details: dict[str, str] = {}
    for order in orders:
        own = [line for line in succeeded if line.order_id == order.id]
        if any(line.mutation_type == ShippingCorrection.MUTATION_TYPE for line in own):
            for correction in order.shipping_corrections.all():
                details[correction.mutation_id] = describe_correction(correction)
        details.update(_shipped(order, own))
    return details


def describe_correction(correction: ShippingCorrection) -> str:
    """Return one sentence for each changed field, with its old and new value."""
    sentences = []
    for name, label in LABELS.items():
        if name not in correction.corrected:
            continue
        old, new = _text(correction.previous[name]), _text(correction.corrected[name])
        if old and new:
            sentences.append(f"{label} changed from “{old}” to “{new}”.")
        else:
            sentences.append(f"{label} “{old or new}” {'removed' if old else 'added'}.")
    return " ".join(sentences)


def _shipped(order: Order, lines: list[MutationAttempt]) -> Iterator[tuple[str, str]]:
    """Undo the later changes, newest first, to find the parcel as it was shipped."""
    parcel = {"carrier": order.carrier, "tracking_number": order.tracking_number}
    for line in reversed(lines):
        if line.mutation_type in (ShippingCorrection.MUTATION_TYPE, "add_tracking"):
            parcel |= line.handler_response.get("previous", {"tracking_number": None})
        elif line.mutation_type == "ship":
            number = parcel["tracking_number"]
            parts = [parcel["carrier"], number and f"tracking number {number}"]
            yield line.mutation_id, ", ".join(part for part in parts if part)


def _text(value: dict[str, Any] | str | None) -> str:
    return ", ".join(address_lines(value)) if isinstance(value, dict) else value or ""

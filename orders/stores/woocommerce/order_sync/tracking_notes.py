"""Put tracking details in the order's customer note, which the store's Completed email shows.

The API cannot complete an order without that email, so it replaces Sarvex's for the last parcel.
"""

from __future__ import annotations

from typing import Any

from orders.stores.base import StoreUnavailable
from orders.stores.records import ShippingUpdate
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.order_sync import copies
from orders.stores.woocommerce.responses import expected_shape

LABEL = "Tracking: "

Record = dict[str, Any]


def with_tracking(client: Client, update: ShippingUpdate, record: Record, body: Record) -> Record:
    """Add the note to an update that completes the order. Later updates keep it current."""
    note, completes = str(record.get("customer_note") or ""), body.get("status") == "completed"
    others = [line for line in note.splitlines() if not line.startswith(LABEL)]
    lines = [
        LABEL
        + " ".join(filter(None, (each["carrier"], each["tracking_number"], each["tracking_url"])))
        for each in update.parcels
        if "source" not in each and (each["tracking_number"] or each["tracking_url"])
    ]
    is_announced = copies.meta_value(record, copies.ANNOUNCED_KEY)
    if completes and update.parcels and _emails_completion(client, record):
        marker = {"key": copies.ANNOUNCED_KEY, "value": update.parcels[-1]["id"]}
        body, is_announced = body | {"meta_data": [*body["meta_data"], marker]}, True
    if is_announced and others + lines != note.splitlines():
        return body | {"customer_note": "\n".join(others + lines)}
    return body


def _emails_completion(client: Client, record: Record) -> bool:
    """If that is unknown, Sarvex sends its own email."""
    route = "settings/email_customer_completed_order/enabled"
    try:
        with expected_shape():
            return bool(record["billing"]["email"] and client.get(route, {}).body["value"] == "yes")
    except StoreUnavailable:
        return False

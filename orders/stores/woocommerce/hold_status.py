"""Put a held order On hold, and restore its status afterwards. Pure functions.

The markers are saved in the copy together with the status. So they outlast a lost response and a
restore of Sarvex, and an On hold without them is the staff's own.
"""

from __future__ import annotations

from typing import Any

from orders.stores.compare import is_closed
from orders.stores.records import HoldStatus, HoldsUpdate, OrderSnapshot, StoredOrder
from orders.stores.woocommerce.copies import HOLDS_KEY, ON_HOLD, RESUME_KEY, meta_value

# The holds that staff have been shown. Only another one holds an order that they have released.
CODES_KEY = "_sarvex_hold_codes"
# Tells the plugin that the buyer already has the email which the change to Processing sends.
REPEATS_EMAIL_KEY = "_sarvex_repeats_email"

Record = dict[str, Any]


def holds_change(
    order: OrderSnapshot, update: HoldsUpdate, copy: StoredOrder, record: Record
) -> Record:
    """Return the request that applies the update to an open copy.

    An unpaid copy keeps its status: On hold would take its stock and email the buyer.
    """
    codes, status = [hold.code.value for hold in update.holds], record["status"]
    markers = {HOLDS_KEY: update.reference, CODES_KEY: ",".join(codes)}
    is_new = set(codes) - set(str(meta_value(record, CODES_KEY)).split(","))
    if is_new and copy.is_paid and status not in (ON_HOLD, "pending", "failed"):
        return change(markers | {RESUME_KEY: status, REPEATS_EMAIL_KEY: "yes"}, ON_HOLD)
    # A fully refunded order can stay open in the store, and must not return to the packers.
    if not codes and copy.hold_status == HoldStatus.HELD and not is_closed(order):
        return change(markers | {RESUME_KEY: ""}, str(meta_value(record, RESUME_KEY)))
    return change(markers)


def change(markers: dict[str, str], status: str = "", *, base: Record | None = None) -> Record:
    """Return a request that sets the markers and any status, in addition to `base`."""
    body = dict(base or {})
    added = ({"key": key, "value": value} for key, value in markers.items())
    body["meta_data"] = [*body.get("meta_data", ()), *added]
    return body | {"status": status} if status else body

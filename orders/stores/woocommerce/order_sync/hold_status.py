"""Put a held order On hold, and restore its status afterwards. Pure functions.

The markers are saved in the copy together with the status. So they outlast a lost response and a
restore of Sarvex, and an On hold without them is the staff's own.
"""

from __future__ import annotations

from typing import Any

from orders.accounting.shipping_holds import AFTER_RESTORE
from orders.stores.compare import is_closed
from orders.stores.records import HoldStatus, HoldsUpdate, OrderSnapshot, StoredOrder
from orders.stores.woocommerce.order_sync.copies import (
    DEFERRED_KEY,
    HOLDS_KEY,
    LIFTING_KEY,
    ON_HOLD,
    RESUME_KEY,
    can_be_packed,
    meta_value,
)

# The last update's holds. Only a new or deferred one holds an order that staff have released.
CODES_KEY = "_sarvex_hold_codes"
# Tells the plugin that the buyer already has the email which the change to Processing sends.
REPEATS_EMAIL_KEY = "_sarvex_repeats_email"
# Whether the order has taken its stock. A change of status moves stock only if this has to change.
STOCK_KEY = "_order_stock_reduced"
NOT_SHIPPING = ("pending", "failed", "cancelled", "refunded")

Record = dict[str, Any]


def holds_change(
    order: OrderSnapshot, update: HoldsUpdate, copy: StoredOrder, record: Record
) -> Record:
    """Return the request that applies the update to an open copy.

    An unpaid copy keeps its status: On hold would take its stock and email the buyer.
    """
    codes, status = [hold.code.value for hold in update.holds], record["status"]
    markers = {HOLDS_KEY: update.reference, CODES_KEY: ",".join(codes)}
    markers[DEFERRED_KEY] = ""
    if is_lifted(order, update, copy):
        return end_hold(record, str(meta_value(record, RESUME_KEY)), base=change(markers))
    if copy.hold_status == HoldStatus.HELD:
        return change(markers | _after_lifting(record), "" if status == ON_HOLD else ON_HOLD)
    unshown = set(codes) - (_codes(record, CODES_KEY) - _codes(record, DEFERRED_KEY))
    # The shop knows what it has shipped, and the end of a hold can email the buyer again.
    unshown -= AFTER_RESTORE
    if unshown and can_be_packed(record):
        return change(markers | {RESUME_KEY: status, REPEATS_EMAIL_KEY: "yes"}, ON_HOLD)
    return change(markers | {DEFERRED_KEY: ",".join(sorted(unshown))})


def is_lifted(order: OrderSnapshot, update: HoldsUpdate, copy: StoredOrder) -> bool:
    """A fully refunded order can stay open in the store, and must not return to the packers."""
    return not update.holds and copy.hold_status == HoldStatus.HELD and not is_closed(order)


def is_held_since_payment(record: Record) -> bool:
    return bool(meta_value(record, RESUME_KEY)) and not meta_value(record, REPEATS_EMAIL_KEY)


def payment_steps() -> list[Record]:
    """Return the requests that fire `woocommerce_payment_complete` for an order that is On hold.

    `set_paid` needs a pending order. As one request, these would deduct restocked lines again.
    """
    return [
        change({LIFTING_KEY: "yes", STOCK_KEY: "no", CODES_KEY: ""}, "pending"),
        change({STOCK_KEY: "yes"}, base={"set_paid": True}),
    ]


def end_hold(record: Record, status: str = "", *, base: Record | None = None) -> Record:
    return change({RESUME_KEY: "", **_after_lifting(record)}, status, base=base)


def release_change(record: Record) -> Record:
    """Return the request that accepts the staff's status.

    One that ships nothing is no override. Nor is the earlier status, which staff also set by saving
    a page that they opened before the hold.
    """
    is_due = record["status"] in (*NOT_SHIPPING, "processing", meta_value(record, RESUME_KEY))
    codes = meta_value(record, CODES_KEY) if is_due else ""
    return end_hold(record, base=change({DEFERRED_KEY: str(codes or "")}))


def _after_lifting(record: Record) -> dict[str, str]:
    return {LIFTING_KEY: "", STOCK_KEY: "yes"} if meta_value(record, LIFTING_KEY) else {}


def _codes(record: Record, key: str) -> set[str]:
    return set(str(meta_value(record, key)).split(","))


def change(markers: dict[str, str], status: str = "", *, base: Record | None = None) -> Record:
    """Return a request that sets the markers and any status, in addition to `base`."""
    body = dict(base or {})
    added = ({"key": key, "value": value} for key, value in markers.items())
    body["meta_data"] = [*body.get("meta_data", ()), *added]
    return body | {"status": status} if status else body

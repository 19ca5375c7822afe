"""Read WooCommerce's order JSON as a copy of a Sarvex order. Pure functions."""

from __future__ import annotations

from typing import Any

from orders.base.digests import digest_of
from orders.stores.records import HoldStatus, Note, Refund, StoredOrder, StoredParcel, StoredStatus
from orders.stores.woocommerce.addresses import recipient_of, stored_address
from orders.stores.woocommerce.order_sync import statuses
from orders.stores.woocommerce.refunds.refund_markers import split_reason
from orders.stores.woocommerce.values import exact_minor, minor, plain_name, tracking_link

CREATED_VIA = "sarvex"
ORDER_KEY = "_sarvex_order"
# For orders that are marked as paid by their status, which may leave them without a payment date.
PAID_KEY = "_sarvex_paid"
# Release 0.3.0 wrote orders without it, and their tax can be a cent off.
EXACT_TAX_KEY = "_sarvex_exact_tax"
# A custom field with the codes that the store should count, and its reasons for rejecting any.
CODES_KEY, REJECTION_KEY = "Discount codes", "_sarvex_coupon_error"
SHIPPING_KEY = "_sarvex_shipping"
ANNOUNCED_KEY = "_sarvex_announced"
# The reference of the last `HoldsUpdate`, and the status to set when Sarvex's On hold ends.
HOLDS_KEY, RESUME_KEY = "_sarvex_holds", "_sarvex_resume_status"
# The holds for which the copy has not been in Sarvex's On hold yet.
DEFERRED_KEY = "_sarvex_deferred_holds"
# Set while Sarvex ends its On hold by way of Pending payment.
LIFTING_KEY = "_sarvex_lifting"
ON_HOLD = "on-hold"
ADJUSTMENT_PREFIX = "_sarvex_adjustment_"
# A custom field with a corrected address that Sarvex could not apply to the order.
UNAPPLIED_ADDRESS_KEY = "Corrected address"
TRACKING_KEY = "_wc_shipment_tracking_items"
# Statuses of the orders that rejected requests leave behind.
DRAFTS = ("checkout-draft", "auto-draft")
PAID = ("processing", "completed", "refunded")
STATUSES = {
    "completed": StoredStatus.SHIPPED,
    **dict.fromkeys(statuses.SHIPPED, StoredStatus.SHIPPED),
    "cancelled": StoredStatus.CANCELLED,
    "refunded": StoredStatus.REFUNDED,
    "trash": StoredStatus.DELETED,
}

FIELDS = (
    "id,number,status,currency,total,total_tax,date_created_gmt,date_paid_gmt,meta_data,refunds,"
    "coupon_lines,shipping,line_items"
)
LINE_FIELDS = "prices_include_tax,needs_processing,shipping_lines,fee_lines"
# Without `dp`, amounts are rounded to the store's current number of decimals.
SUMMARY = {"dp": "6", "_fields": FIELDS}
DETAIL = {"dp": "6", "_fields": f"{FIELDS},date_completed_gmt,customer_note,billing,{LINE_FIELDS}"}


def copy_of(record: dict[str, Any]) -> StoredOrder | None:
    """Return None for a draft, and for an order that is not Sarvex's."""
    order_id, status = meta_value(record, ORDER_KEY), record["status"]
    if not (order_id and isinstance(order_id, str)) or status in DRAFTS:
        return None
    currency = record["currency"].lower()
    boxes = _boxes(record)
    parcels_status = str(meta_value(record, "_fulfillment_status") or "")
    ignores_address = meta_value(record, UNAPPLIED_ADDRESS_KEY) or meta_value(record, "_anonymized")
    return StoredOrder(
        id=str(int(record["id"])),
        number=plain_name(record["number"]) or str(record["id"]),
        order_id=order_id,
        status=STATUSES.get(status, StoredStatus.OPEN),
        is_paid=_is_paid(record),
        currency=currency,
        total=exact_minor(record["total"], currency),
        refunds=tuple(
            _refund(refund, currency)
            for refund in sorted(record["refunds"], key=lambda refund: refund["id"])
        ),
        carrier=boxes[-1].carrier if boxes else None,
        tracking_number=boxes[-1].tracking_number if boxes else None,
        boxes=boxes,
        lines_version=_lines_version(record),
        custom_status=status if statuses.is_unknown(status) else "",
        announced_parcel=plain_name(meta_value(record, ANNOUNCED_KEY), max_length=100),
        parcels_status="" if parcels_status == "unfulfilled" else parcels_status,
        recipient={} if ignores_address else recipient_of(record.get("shipping") or {}),
        tax=minor(record["total_tax"], currency) if record.get("total_tax") else None,
        is_tax_exact=bool(meta_value(record, EXACT_TAX_KEY)),
        problems=(*_coupon_problems(record), *_address_problems(record)),
        shipping_reference=str(meta_value(record, SHIPPING_KEY) or ""),
        # A note does not confirm packing limits, so a shipped copy has no reference.
        holds_reference=None if status in STATUSES else str(meta_value(record, HOLDS_KEY) or ""),
        hold_status=_hold_status(record),
        address=stored_address(record.get("shipping") or {}),
        adjustments={
            entry["key"].removeprefix(ADJUSTMENT_PREFIX): str(entry["value"])
            for entry in _meta_entries(record)
            if str(entry["key"]).startswith(ADJUSTMENT_PREFIX) and entry["value"]
        },
    )


def counted_codes(record: dict[str, Any]) -> list[str]:
    return [plain_name(line["code"]) for line in record["coupon_lines"]]


def note_marker(note: Note) -> str:
    return f"[Sarvex: {note.reference}]"


def can_be_packed(record: dict[str, Any]) -> bool:
    return _is_paid(record) and record["status"] not in (ON_HOLD, "pending", "failed", *STATUSES)


def _is_paid(record: dict[str, Any]) -> bool:
    return bool(record["status"] in PAID or record["date_paid_gmt"] or meta_value(record, PAID_KEY))


def _hold_status(record: dict[str, Any]) -> HoldStatus | None:
    if meta_value(record, RESUME_KEY):
        held = (ON_HOLD, "pending") if meta_value(record, LIFTING_KEY) else (ON_HOLD,)
        return HoldStatus.HELD if record["status"] in held else HoldStatus.RELEASED
    return HoldStatus.DUE if meta_value(record, DEFERRED_KEY) and can_be_packed(record) else None


def _address_problems(record: dict[str, Any]) -> tuple[str, ...]:
    sentence = (
        "The shipping address was corrected in Sarvex, but the store has another one. Compare it"
        f' with the custom field "{UNAPPLIED_ADDRESS_KEY}" in the store, and delete that field.'
    )
    return (sentence,) if meta_value(record, UNAPPLIED_ADDRESS_KEY) else ()


def _coupon_problems(record: dict[str, Any]) -> tuple[str, ...]:
    listed = plain_name(meta_value(record, CODES_KEY), max_length=5000)
    if not listed or "coupon_lines" not in record:
        return ()
    counted = ", ".join(counted_codes(record)).casefold().split(", ")
    missing = ", ".join(code for code in listed.split(", ") if code.casefold() not in counted)
    reason = plain_name(meta_value(record, REJECTION_KEY), max_length=500)
    # The payment of a pending order applies any code that has not been tried.
    if not missing or (record["status"] == "pending" and not reason):
        return ()
    sentences = (
        f"The buyer got the discount, but the store has not counted the discount code {missing}.",
        reason,
        f'To accept the order, delete the custom field "{CODES_KEY}" from it in the store.',
    )
    return (" ".join(filter(None, sentences)),)


def _refund(record: dict[str, Any], currency: str) -> Refund:
    reference, reason = split_reason(record)
    return Refund(
        reference=reference,
        amount=minor(str(record["total"]).lstrip("-"), currency),
        stored_id=str(int(record["id"])),
        reason=plain_name(reason, max_length=500),
    )


def meta_value(record: dict[str, Any], key: str) -> object:
    return next((entry["value"] for entry in _meta_entries(record) if entry["key"] == key), None)


def _meta_entries(record: dict[str, Any]) -> list[dict[str, Any]]:
    entries = record["meta_data"]
    # PHP encodes a list with gaps, which a plugin's filter can leave, as an object.
    return list(entries.values() if isinstance(entries, dict) else entries)


def shown_options(line: dict[str, Any], field: str = "display_value") -> dict[str, str]:
    """Return a variation's attributes, as the buyer reads them in the store."""
    entries = _meta_entries(line) if line.get("variation_id") else ()
    return {
        plain_name(entry.get("display_key")): plain_name(entry[field])
        for entry in entries
        if isinstance(entry.get(field), str) and not entry["key"].startswith("_")
    }


def _lines_version(record: dict[str, Any]) -> str:
    names = ("id", "product_id", "variation_id", "quantity", "total")
    lines = record.get("line_items", ())
    return digest_of([(*map(line.get, names), shown_options(line)) for line in lines], length=8)


def _boxes(record: dict[str, Any]) -> tuple[StoredParcel, ...]:
    """Return the entries of the Shipment Tracking plugins."""
    entries = meta_value(record, TRACKING_KEY)
    if isinstance(entries, dict):
        entries = list(entries.values())
    boxes = []
    for entry in entries if isinstance(entries, list) else ():
        if isinstance(entry, dict) and entry.get("tracking_number"):
            carrier = entry.get("custom_tracking_provider") or entry.get("tracking_provider")
            box = StoredParcel(
                id="",
                quantities={},
                carrier=plain_name(carrier, max_length=100) or None,
                tracking_number=plain_name(entry["tracking_number"], max_length=100),
                tracking_url=tracking_link(entry.get("custom_tracking_link")),
            )
            boxes.append(box)
    return tuple(boxes)

"""The JSONPath of the ACP field that a native field comes from."""

from __future__ import annotations

import re
from typing import Any

ADDRESS = "$.fulfillment_details.address"
PATHS = {
    "currency": "$.currency",
    "amount_total": "$.totals",
    "line_items": "$.line_items",
    "buyer.email": "$.buyer.email",
    "buyer.name": "$.buyer",
    "buyer.phone": "$.buyer.phone_number",
    "shipping_address": ADDRESS,
    "shipping_address.line1": f"{ADDRESS}.line_one",
    "shipping_address.line2": f"{ADDRESS}.line_two",
    "shipping_address.phone": "$.fulfillment_details.phone_number",
    **{
        f"shipping_address.{name}": f"{ADDRESS}.{name}"
        for name in ("name", "company", "city", "state", "postal_code", "country")
    },
    "shipping_option": "$.selected_fulfillment_options",
    "payment": "$.payment_data",
    "payment.handler": "$.payment_data.handler_id",
    "payment.method": "$.payment_data.instrument.type",
    "payment.token": "$.payment_data.instrument.credential.token",
}
LINE_ITEM = re.compile(r"line_items[.\[](\d+)\]?\.(sku|quantity)")


def json_path(field: str, body: dict[str, Any]) -> str:
    """Return the path in the request's `body`, or else in the session; empty if there is none."""
    if match := LINE_ITEM.fullmatch(field):
        index, is_sku = int(match[1]), match[2] == "sku"
        if "line_items" not in body:
            return f"$.line_items[{index}].{'item.id' if is_sku else 'quantity'}"
        ids = [item["id"] for item in body["line_items"]]
        index = ids.index(list(dict.fromkeys(ids))[index])  # repeated ids were merged
        return f"$.line_items[{index}].{'id' if is_sku else 'quantity'}"
    if field.startswith("discount_codes"):
        is_coupon = "coupons" in body and "codes" not in body.get("discounts", {})
        return "$.coupons" if is_coupon else "$.discounts.codes"
    return PATHS.get(field, "")

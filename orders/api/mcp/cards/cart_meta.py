"""What a cart's card needs besides the result. Makes no query for a shop that is cached."""

from __future__ import annotations

from typing import Any

from orders.api.protocols.shops import shop_of
from orders.base.geography.addresses import address_lines


def has_page(checkout: dict[str, Any]) -> bool:
    """Whether the buyer can finish an open checkout at its `buyer_url`."""
    fields = [each["field"] for each in checkout.get("messages", ()) if each["type"] == "error"]
    is_free = not (fields or checkout["amount_total"])
    takes_payment = is_free or shop_of(checkout["merchant_id"]).accepts_buyer_payments
    page_can_fix = all(field.startswith(("shipping_", "buyer.")) for field in fields)
    return bool(page_can_fix and takes_payment and checkout["buyer_url"])


def with_cart_meta(result: dict[str, Any]) -> dict[str, Any]:
    if (result.get("object"), result.get("status")) != ("checkout_session", "open"):
        return result
    cart = {"address": address_lines(result["shipping_address"]), "has_page": has_page(result)}
    return result | {"_meta": {"sarvex/cart": cart}}

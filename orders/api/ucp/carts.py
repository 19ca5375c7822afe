"""Translate the body of a UCP create or update, which replaces the whole cart, to native fields."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from django.db.models import Exists

from orders.api.ucp import addresses
from orders.api.ucp.amounts import item_id, line_ids, remembered
from orders.api.ucp.fields import Field
from orders.api.ucp.fulfillment import Shipping, read_shipping, shipping_of
from orders.api.validation.cart_inputs import MAX_ITEMS
from orders.models import CheckoutSession, Merchant, ShippingOption, TaxRate

BUYER_LENGTHS = {"first_name": 99, "last_name": 100, "email": 254, "phone_number": 40}
MAX_CODES, MAX_QUANTITY = 10, 1_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class CartRequest:
    fields: dict[str, Any]
    client_data: dict[str, Any]
    shipping: Shipping


def read_cart(body: Any, *, merchant_id: str, current: CheckoutSession | None) -> CartRequest:
    """Raises `ProtocolError`, but never because of `current`: a retry must reach its replay."""
    root = Field(body)
    items, ids = _read_items(root["line_items"], current)
    buyer = root["buyer"].texts(BUYER_LENGTHS)
    shipping, option = read_shipping(
        root["fulfillment"], shipping_of(current) if current else Shipping()
    )
    address = None if shipping.problem else shipping.address or None
    if address and "line1" not in address and _needs_no_address(merchant_id):
        address = None  # there is nothing to estimate, and platforms pay without sending more
    codes = [code.text(100) for code in root["discounts"]["codes"].items(MAX_CODES)]
    fields = {
        "line_items": items,
        "buyer": _native_buyer(buyer),
        "shipping_address": address,
        "shipping_option": option if option and (address or shipping.pickup_id) else None,
        "discount_codes": list(filter(None, codes)),
    }
    ucp = {"line_ids": ids, "buyer": buyer, **shipping.dump()}
    return CartRequest(fields=fields, client_data={"ucp": ucp}, shipping=shipping)


def _needs_no_address(merchant_id: str) -> bool:
    """Whether the merchant's store is a catalogue without shipping options and tax rates."""
    return Merchant.objects.filter(
        ~Exists(ShippingOption.objects.filter(merchant_id=merchant_id)),
        ~Exists(TaxRate.objects.filter(merchant_id=merchant_id)),
        id=merchant_id,
        store=None,
    ).exists()


def _read_items(
    field: Field, current: CheckoutSession | None
) -> tuple[list[dict[str, Any]], dict[str, str]]:
    """Return the native items, and the line id of each SKU. A line keeps its id over updates."""
    items: list[dict[str, Any]] = []
    ids: dict[str, str] = {}
    for line in field.items(MAX_ITEMS):
        sku = line["item"]["id"].text(100, required=True)
        items.append({"sku": sku, "quantity": line["quantity"].integer(1, MAX_QUANTITY)})
        if (line_id := line["id"].text(100)) and line_id not in ids.values():
            ids.setdefault(sku, line_id)
    if not items:
        raise field.error("Must have at least one item.")
    if current is not None:
        known = remembered(current).get("line_ids", {})
        old_skus = [item_id(item.get("sku", ""), known) for item in current.line_items]
        old_ids = line_ids(old_skus, known)
        for sku, line_id in zip(old_skus, old_ids, strict=True):
            if line_id not in ids.values():
                ids.setdefault(sku, line_id)
    skus = list(dict.fromkeys(item["sku"] for item in items))
    return items, dict(zip(skus, line_ids(skus, ids), strict=True))


def _native_buyer(buyer: dict[str, str]) -> dict[str, str]:
    fields = {
        "name": addresses.full_name(buyer),
        "email": buyer.get("email", ""),
        "phone": buyer.get("phone_number", ""),
    }
    return {name: value for name, value in fields.items() if value}

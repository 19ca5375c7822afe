"""Translate the body of a UCP create or update, which replaces the whole cart, to native fields."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from django.db.models import Exists

from orders.api.ucp import addresses
from orders.api.ucp.amounts import item_id, line_ids, stored_fields
from orders.api.ucp.errors import ProtocolError
from orders.api.ucp.fields import Field
from orders.api.ucp.fulfillment import Shipping, read_shipping, shipping_of
from orders.base.geography.addresses import with_company
from orders.base.locales import requested_locale
from orders.checkouts.create_checkout import MAX_ITEMS
from orders.models import CheckoutSession, Merchant, ShippingOption, TaxRate

BUYER_LENGTHS = {"first_name": 99, "last_name": 100, "email": 254, "phone_number": 40}
REGION_LENGTHS = {
    name: addresses.MAX_LENGTHS[name]
    for name in ("address_country", "address_region", "postal_code")
}
MAX_CODES, MAX_QUANTITY = 10, 1_000_000
# In `client_data`: the key of a cart's first conversion, which alone gets a 201.
CONVERSION_KEY = "conversion_key"


@dataclass(frozen=True, slots=True, kw_only=True)
class CartRequest:
    fields: dict[str, Any]
    client_data: dict[str, Any]
    shipping: Shipping


def read_cart(body: Any, *, merchant_id: str, current: CheckoutSession | None) -> CartRequest:
    """Raises `ProtocolError`, but never because of `current`: a retry must reach its replay."""
    root = Field(body)
    fields, kept = _read_contents(root, current)
    delivery, shipping = _read_delivery(
        root, merchant_id, shipping_of(current) if current else Shipping()
    )
    if current and (address := delivery["shipping_address"]):
        delivery["shipping_address"] = with_company(address, current.shipping_address)
    return _request(fields | delivery, kept, shipping)


def read_estimate(body: Any, *, merchant_id: str, current: CheckoutSession | None) -> CartRequest:
    """Read a request of the cart capability.

    The platform's cart lacks the details that were entered at checkout. From then on, the delivery
    is kept, and so are a buyer and codes that the request leaves out.
    """
    root = Field(body)
    fields, kept = _read_contents(root, current)
    region = addresses.native_address(root["context"].texts(REGION_LENGTHS))
    shipping, earlier = (
        (shipping_of(current), stored_fields(current)) if current else (Shipping(), {})
    )
    is_at_checkout = CONVERSION_KEY in earlier or shipping.destinations or shipping.pickup_id
    if is_at_checkout or (current and "buyer_version" in (current.pricing or {})):
        if not fields["buyer"]:
            del fields["buyer"]
            kept["buyer"] = earlier.get("buyer", {})
        if root["discounts"]["codes"].value is None:
            del fields["discount_codes"]
    if not is_at_checkout:
        can_estimate = "country" in region and not _needs_no_address(merchant_id)
        fields["shipping_address"] = region if can_estimate else None
    return _request(fields, kept, shipping)


def read_conversion(body: Any, cart: CheckoutSession) -> CartRequest:
    """Read a create with `cart_id`. It can only add a buyer, delivery or codes that the cart lacks.

    The region of an estimate is dropped: it is a hint, and must not decide the tax.
    """
    assert cart.pricing is not None
    root, kept, shipping = Field(body), stored_fields(cart), shipping_of(cart)
    buyer, codes = root["buyer"].texts(BUYER_LENGTHS), _read_codes(root)
    delivery, sent_shipping = _read_delivery(root, cart.merchant_id, Shipping())
    fields: dict[str, Any] = {} if cart.locale else _read_locale(root)
    if _native_buyer(buyer).keys() - cart.buyer.keys():
        fields["buyer"] = _native_buyer(buyer) | cart.buyer
        kept = kept | {"buyer": buyer | kept.get("buyer", {})}
    if codes and not cart.pricing["discount_codes"]:
        fields["discount_codes"] = codes
    if not (shipping.destinations or shipping.pickup_id):
        fields, shipping = fields | delivery, sent_shipping
    return _request(fields, kept, shipping)


def _request(fields: dict[str, Any], kept: dict[str, Any], shipping: Shipping) -> CartRequest:
    return CartRequest(
        fields=fields, client_data={"ucp": kept | shipping.dump()}, shipping=shipping
    )


def _read_contents(
    root: Field, current: CheckoutSession | None
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the native fields that carts and checkouts share, and those to remember."""
    items, ids = _read_items(root["line_items"], current)
    buyer = root["buyer"].texts(BUYER_LENGTHS)
    fields = {
        "line_items": items,
        "buyer": _native_buyer(buyer),
        "discount_codes": _read_codes(root),
    }
    return fields | _read_locale(root), {"line_ids": ids, "buyer": buyer}


def _read_delivery(
    root: Field, merchant_id: str, current: Shipping
) -> tuple[dict[str, Any], Shipping]:
    shipping, option = read_shipping(root["fulfillment"], current)
    address = None if shipping.problem else shipping.address or None
    if address and "line1" not in address and _needs_no_address(merchant_id):
        address = None  # there is nothing to estimate, and platforms pay without sending more
    fields = {
        "shipping_address": address,
        "shipping_option": option if option and (address or shipping.pickup_id) else None,
    }
    return fields, shipping


def _read_codes(root: Field) -> list[str]:
    codes = (code.text(100) for code in root["discounts"]["codes"].items(MAX_CODES))
    return list(filter(None, codes))


def _read_locale(root: Field) -> dict[str, str]:
    """The language is only a hint, so a malformed one does not stop a purchase."""
    with suppress(ProtocolError):
        if locale := requested_locale(root["context"]["language"].text(100)):
            return {"locale": locale}
    return {}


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
        known = stored_fields(current).get("line_ids", {})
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

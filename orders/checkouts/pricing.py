"""Keep a cart and its store's quote in a checkout."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import orjson

from orders.base.cart_texts import cart_text
from orders.base.discount_codes import distinct_codes
from orders.checkouts.quoter import DatedQuote
from orders.models import CheckoutSession
from orders.stores.quotes import (
    Cart,
    CartItem,
    Message,
    Quote,
    QuotedLine,
    dump_codes,
)


def cart_of(checkout: CheckoutSession) -> Cart:
    """Return the buyer's current choices in a store-priced checkout."""
    assert checkout.pricing is not None, "only a store-priced checkout has a cart"
    return Cart(
        items=_items(checkout.line_items),
        address=checkout.shipping_address,
        shipping_option=checkout.pricing["shipping_option"],
        discount_codes=tuple(checkout.pricing["discount_codes"]),
        email=checkout.buyer.get("email", ""),
    )


def changed_cart(cart: Cart, changes: Mapping[str, Any]) -> Cart:
    """Return the cart with a request's fields in place of its own."""
    fields: dict[str, Any] = {}
    if "line_items" in changes:
        fields["items"] = _items(changes["line_items"])
    if "shipping_address" in changes:
        fields["address"] = changes["shipping_address"]
    if "shipping_option" in changes:
        fields["shipping_option"] = changes["shipping_option"] or ""
    if "discount_codes" in changes:
        fields["discount_codes"] = distinct_codes(changes["discount_codes"])
    if "buyer" in changes:
        fields["email"] = changes["buyer"].get("email", "")
    return replace(cart, **fields)


def priced_fields(quote: Quote) -> dict[str, Any]:
    """Return the checkout's fields that a quote determines."""
    return {
        "line_items": [_line_item(line) for line in quote.lines],
        "amount_subtotal": quote.subtotal,
        "shipping_amount": quote.shipping_amount,
        "tax_amount": quote.tax_amount,
        "discount_amount": quote.discount_amount,
        "amount_total": quote.total,
    }


def pricing_of(
    cart: Cart,
    dated: DatedQuote,
    *,
    store_id: int | None,
    agent: str,
    available: Mapping[str, int],
) -> dict[str, Any]:
    """Return the value of `CheckoutSession.pricing`. `agent` created or changed the cart."""
    messages = [*dated.quote.messages, *shortages(dated.quote, available)]
    pricing = {
        "store_id": store_id,
        "agent": agent,
        "shipping_option": cart.shipping_option,
        "discount_codes": cart.discount_codes,
        "quote": dated.quote.dump(),
        "quoted_at": dated.quoted_at,
        "is_withdrawn": False,
        "messages": messages,
        "message_codes": dump_codes(messages),
        # For the layers that cannot load a quote.
        "missing_fields": dated.missing_fields,
        "discount_ids": [discount.id for discount in dated.quote.discounts if discount.id],
        "pickup_options": [rate.id for rate in dated.quote.shipping_options if rate.is_pickup],
        "digital_lines": [
            index for index, line in enumerate(dated.quote.lines) if not line.requires_shipping
        ],
    }
    as_stored: dict[str, Any] = orjson.loads(orjson.dumps(pricing))
    return as_stored


def stock_counts(quote: Quote) -> dict[str, int]:
    """Return the store's count of each SKU whose stock it tracks, by the name of its holds."""
    return {line.held_as: line.stock for line in quote.lines if line.stock is not None}


def shortages(quote: Quote, available: Mapping[str, int]) -> list[Message]:
    """Return an error for each line that needs more than is `available`."""
    wanted: Counter[str] = Counter()
    messages = []
    for index, line in enumerate(quote.lines):
        left = available.get(line.held_as)
        if left is not None:
            left -= wanted[line.held_as]  # earlier lines that share the count
        wanted[line.held_as] += line.quantity
        if left is not None and left < line.quantity:
            text = cart_text(
                "low_stock" if left > 0 else "out_of_stock", count=left, product=line.sku
            )
            field = f"line_items.{index}.quantity"
            messages.append(Message(type="error", code="out_of_stock", field=field, message=text))
    return messages


def _items(line_items: Sequence[Mapping[str, Any]]) -> tuple[CartItem, ...]:
    """Merge the lines that name the same SKU."""
    quantities: Counter[str] = Counter()
    for item in line_items:
        quantities[item["sku"]] += item["quantity"]
    return tuple(CartItem(sku=sku, quantity=quantity) for sku, quantity in quantities.items())


def _line_item(line: QuotedLine) -> dict[str, Any]:
    item: dict[str, Any] = {
        "sku": line.sku,
        "name": line.name[:200] or line.sku,
        "quantity": line.quantity,
        "unit_amount": line.unit_amount,
    }
    if line.options:
        item["options"] = line.options
    if line.shop_sku not in {"", line.sku}:
        item["shop_sku"] = line.shop_sku
    is_rounded = line.subtotal != line.quantity * line.unit_amount
    return item | {"amount_subtotal": line.subtotal} if is_rounded else item

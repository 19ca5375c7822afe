"""Build the buyer's errors and warnings for the store's cart. Pure functions.

`entries` has the cart's entry for each SKU that the store accepted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from orders.base.cart_texts import cart_text
from orders.stores import quotes
from orders.stores.quotes import AppliedDiscount, Cart, Message, QuotedLine
from orders.stores.woocommerce.catalogue.products import Product
from orders.stores.woocommerce.pricing.carts import ADDRESS, COUPON, ITEM, StoreCart, is_pickup
from orders.stores.woocommerce.pricing.coupons import code_key
from orders.stores.woocommerce.values import plain_text


def backordered(product: Product, entry: Mapping[str, Any]) -> int:
    """Count the units shown as on backorder. A store can be set to hide backorders."""
    if entry.get("show_backorder_badge") or (product.on_hand is None and product.is_on_backorder):
        return max(int(entry["quantity"]) - (product.on_hand or 0), 0)
    return 0


def item_messages(
    lines: tuple[QuotedLine, ...], entries: Mapping[str, Any], store_cart: StoreCart
) -> Iterator[Message]:
    for line in lines:
        quantity = entries[line.sku]["quantity"] if line.sku in entries else 0
        is_short = line.stock is not None and line.stock < line.quantity
        if quantity != line.quantity and not is_short:
            error = store_cart.errors.get((ITEM, line.sku))
            reason = error.message if error else cart_text("quantity_limit", count=quantity)
            yield quotes.item_unavailable(cart_text("item", product=line.sku, reason=reason))
    for problem in store_cart.contents["errors"]:
        if "coupon" not in str(problem["code"]):
            yield quotes.item_unavailable(plain_text(problem["message"]))


def backorder_messages(
    products: Mapping[str, Product], entries: Mapping[str, Any]
) -> Iterator[Message]:
    for sku, entry in entries.items():
        if count := backordered(products[sku], entry):
            reason = cart_text("backordered", count=count, quantity=entry["quantity"])
            text = cart_text("item", product=sku, reason=reason)
            yield Message(type="warning", code="item_backordered", field="line_items", message=text)


def shipping_messages(
    cart: Cart, store_cart: StoreCart, chosen: list[dict[str, Any]], option: str
) -> Iterator[Message]:
    packages = store_cart.packages
    if error := store_cart.errors.get((ADDRESS, "")):
        yield quotes.address_undeliverable(cart_text("address_rejected", reason=error.message))
    elif store_cart.lacks_address:
        yield quotes.address_required()
    elif not store_cart.contents["needs_shipping"]:
        return
    elif not packages:
        yield quotes.address_undeliverable(cart_text("address_too_short"))
    elif len(chosen) < len(packages):
        can_collect = all(any(map(is_pickup, pack["shipping_rates"])) for pack in packages)
        yield quotes.pickup_only() if can_collect else quotes.address_undeliverable()
    elif cart.shipping_option and cart.shipping_option != option:
        yield quotes.shipping_option_unavailable(cart.shipping_option)


def coupon_messages(
    cart: Cart, store_cart: StoreCart, discounts: tuple[AppliedDiscount, ...]
) -> Iterator[Message]:
    applied = {code_key(discount.code) for discount in discounts}
    for code in cart.discount_codes:
        if code_key(code) not in applied:
            error = store_cart.errors.get((COUPON, code))
            reason = error.message if error else cart_text("code_exclusive")
            yield quotes.discount_code_invalid(code, reason)

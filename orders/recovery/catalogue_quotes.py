"""Price a lost order's items in the catalogue, to find the shipping and tax in its total."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from orders.accounting.line_items import with_options
from orders.checkouts.offers import new_quoter
from orders.models import DiscountCode, OrphanCharge, Product
from orders.stores.base import UnknownProducts
from orders.stores.quotes import Cart, CartItem, Quote

MAX_CODES = 50  # the newest are tried


def matching_quote(
    orphan: OrphanCharge, items: Sequence[Mapping[str, Any]], address: dict[str, str] | None
) -> Quote | None:
    """Return a quote with the paid total, preferably without a discount code or a pickup."""
    skus = [item.get("sku") or _sku_named(orphan.merchant_id, item["name"]) for item in items]
    if not (skus and all(skus)) or len(set(skus)) < len(skus):
        return None
    lines = (CartItem(sku=sku, quantity=i["quantity"]) for sku, i in zip(skus, items, strict=True))
    cart = Cart(items=tuple(lines), address=address)
    discounts = DiscountCode.objects.filter(merchant=orphan.merchant_id).order_by("-id")
    try:
        quotes = _with_paid_total(orphan, cart) or [
            quote
            for code in discounts.values_list("code", flat=True)[:MAX_CODES]
            for quote in _with_paid_total(orphan, replace(cart, discount_codes=(code,)))
        ]
    except UnknownProducts:
        return None
    return min(quotes, key=lambda quote: quote.is_pickup, default=None)


def _with_paid_total(orphan: OrphanCharge, cart: Cart) -> list[Quote]:
    def quote_with(option: str) -> Quote:
        return new_quoter().quote(orphan.merchant, replace(cart, shipping_option=option)).quote

    default = quote_with("")
    quotes = [quote_with(rate.id) for rate in default.shipping_options] or [default]
    return [
        quote
        for quote in quotes
        if (quote.total, quote.currency) == (orphan.amount, orphan.currency)
        and not any(message.type == "error" for message in quote.messages)
    ]


def _sku_named(merchant_id: str, title: str) -> str:
    """Return the SKU of the only product with this name and options, or an empty string."""
    names = [title, *(title[:index] for index, letter in enumerate(title, -1) if letter == "(")]
    products = Product.objects.filter(merchant=merchant_id, name__in=names, is_active=True)
    skus = [each.sku for each in products if with_options(each.name, each.options) == title]
    return skus[0] if len(skus) == 1 else ""

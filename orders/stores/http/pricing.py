"""Parse and validate a store's products and quotes."""

from __future__ import annotations

import re
from contextlib import suppress
from itertools import islice
from typing import Any

from orders.base.cart_texts import cart_text
from orders.base.discount_codes import fold_code
from orders.currencies import MAX_AMOUNT
from orders.stores import quotes
from orders.stores.catalogue.fields import clean
from orders.stores.http.fields import Fields, Malformed
from orders.stores.quotes import (
    AppliedDiscount,
    Cart,
    ListedProduct,
    Message,
    ProductPage,
    Quote,
    QuotedLine,
    ShippingRate,
    TaxLine,
)
from orders.stores.transport import MAX_ENTRIES

MAX_CURSOR = 1000
TEXT_DETAILS = ("group", "category", "url", "brand", "gtin")
# Where shops list their prices without tax.
TAX_ON_TOP = ("US", "CA")


def parse_products(body: Fields, *, sku: str, limit: int) -> ProductPage:
    if len(body.array("products")) > limit:
        raise body.error("products", "must not have more entries than limit")
    products = tuple(_product(product) for product in body.objects("products"))
    if sku and any(product.sku != sku for product in products):
        raise body.error("products", "must have only the requested sku")
    cursor = body.key("next_cursor", max_length=MAX_CURSOR, required=False)
    return ProductPage(products=products, next_cursor=cursor or None)


def _product(product: Fields) -> ListedProduct:
    image_url = product.text("image_url", max_length=2001, required=False)
    is_usable = image_url.startswith(("https://", "http://")) and len(image_url) <= 2000
    return ListedProduct(
        sku=product.key("sku", max_length=100),
        name=product.text("name", max_length=200),
        currency=product.currency("currency"),
        unit_amount=product.integer("unit_amount"),
        regular_amount=min(product.added("regular_amount", 0), MAX_AMOUNT),
        stock=_stock(product),
        description=product.text("description", max_length=2000, required=False),
        image_url=image_url if is_usable else "",
        requires_shipping=product.added("requires_shipping", True),
        taxable=product.added("taxable", True),
        **_details(product),
    )


def _details(product: Fields) -> dict[str, Any]:
    """Return the descriptive fields that the built-in catalogue would accept."""
    details: dict[str, Any] = {"options": _options(product)}
    for name in TEXT_DETAILS:
        with suppress(ValueError):
            details[name] = clean(name, product.added(name, ""), currency="")
    with suppress(ValueError):
        details["group_title"] = clean("name", product.added("group_title", ""), currency="")
    return details


def _options(item: Fields) -> dict[str, str]:
    options: dict[str, Any] = item.added("options", {})
    texts = {
        name: text for name, text in islice(options.items(), MAX_ENTRIES) if isinstance(text, str)
    }
    with suppress(ValueError):
        return dict(clean("options", texts, currency=""))
    return {}


def _stock(item: Fields) -> int | None:
    """Read an oversold product's negative count as zero."""
    return None if item.is_null("stock") else max(0, item.integer("stock", minimum=-MAX_AMOUNT))


def parse_quote(body: Fields, *, cart: Cart) -> Quote:
    """Return a quote that is for this cart and whose parts add up to the store's own total."""
    option = body.key("shipping_option", max_length=100, required=False)
    discounts = tuple(
        AppliedDiscount(
            code=discount.key("code", max_length=100), amount=discount.integer("amount")
        )
        for discount in body.objects("discounts", required=False)
    )
    errors = [_error(error) for error in body.objects("errors", required=False)]
    lines = _lines(body, cart)
    has_goods = any(line.requires_shipping for line in lines)
    if has_goods and cart.shipping_option not in ("", option) and not errors:
        errors.append(quotes.shipping_option_unavailable(cart.shipping_option))
    rates = tuple(map(_rate, body.objects("shipping_options", required=False)))
    if rates and all(rate.is_pickup for rate in rates) and not (option or errors):
        errors.append(quotes.pickup_only() if cart.address else quotes.address_required())
    reference = body.key("reference", max_length=2000, required=False)
    quote = Quote(
        currency=body.currency("currency"),
        lines=lines,
        shipping_amount=body.integer("shipping_amount", default=0),
        tax_amount=body.integer("tax_amount", default=0),
        discount_amount=body.integer("discount_amount", default=0),
        shipping_option=option,
        shipping_options=rates,
        discounts=discounts,
        messages=(*errors, *_unapplied_codes(body, cart, discounts)),
        reference={"quote": reference} if reference else {},
        prices_include_tax=_prices_include_tax(body, cart),
        tax_lines=_tax_lines(body),
    )
    _check_shipping(body, quote, has_errors=bool(errors))
    _check_sums(body, quote)
    return quote


def _prices_include_tax(body: Fields, cart: Cart) -> bool | None:
    with suppress(Malformed):
        return body.boolean("prices_include_tax")
    return False if (cart.address or {}).get("country") in TAX_ON_TOP else None


def _tax_lines(body: Fields) -> tuple[TaxLine, ...]:
    """Ignore a list that is malformed or does not add up: a store may have its own field."""
    with suppress(Malformed):
        lines = tuple(
            TaxLine(
                name=line.text("name", max_length=100),
                rate=line.key("rate", max_length=10),
                base=line.integer("base") if line.has("base") else None,
                amount=line.integer("amount"),
            )
            for line in body.objects("tax_lines", required=False)
        )
        adds_up = sum(line.amount for line in lines) == body.integer("tax_amount", default=0)
        if adds_up and all(re.fullmatch(quotes.PERCENTAGE, line.rate) for line in lines):
            return lines
    return ()


def _lines(body: Fields, cart: Cart) -> tuple[QuotedLine, ...]:
    lines = [_line(line) for line in body.objects("line_items")]
    requested = sorted((item.sku, item.quantity) for item in cart.items)
    if sorted((line.sku, line.quantity) for line in lines) != requested:
        raise body.error("line_items", "must have the requested SKUs and quantities")
    by_sku = {line.sku: line for line in lines}
    return tuple(by_sku[item.sku] for item in cart.items)


def _line(line: Fields) -> QuotedLine:
    quantity, unit_amount = line.integer("quantity", minimum=1), line.integer("unit_amount")
    subtotal = line.integer("subtotal", default=quantity * unit_amount)
    # A rounded unit price is off by less than one minor unit.
    if abs(subtotal - quantity * unit_amount) >= quantity:
        raise line.error("subtotal", "must be quantity times unit_amount, apart from rounding")
    discount = line.integer("discount", default=0)
    if discount > subtotal:
        raise line.error("discount", "must not exceed subtotal")
    return QuotedLine(
        sku=line.key("sku", max_length=100),
        name=line.text("name", max_length=200),
        quantity=quantity,
        unit_amount=unit_amount,
        subtotal=subtotal,
        discount=discount,
        tax=line.integer("tax", default=0),
        stock=_stock(line),
        options=_options(line),
        requires_shipping=line.added("requires_shipping", True),
    )


def _rate(rate: Fields) -> ShippingRate:
    return ShippingRate(
        id=rate.key("id", max_length=100),
        name=rate.text("name", max_length=200),
        amount=rate.integer("amount"),
        description=rate.text("description", max_length=500, required=False),
        is_pickup=rate.added("pickup", False),
    )


def _error(error: Fields) -> Message:
    """An unknown code also prevents completion."""
    code, message = (
        error.text("code", max_length=64),
        error.text("message", max_length=300, required=False),
    )
    if code == "address_required":
        return quotes.address_required()
    if code == "address_undeliverable":
        return quotes.address_undeliverable(message) if message else quotes.address_undeliverable()
    return quotes.item_unavailable(message or cart_text("items_unavailable"))


def _unapplied_codes(
    body: Fields, cart: Cart, discounts: tuple[AppliedDiscount, ...]
) -> list[Message]:
    applied = {fold_code(discount.code) for discount in discounts}
    reasons = {
        fold_code(entry.key("code", max_length=100)): entry.text("message", max_length=300)
        for entry in body.objects("rejected_discounts", required=False)
    }
    default = cart_text("code_not_accepted")
    return [
        quotes.discount_code_invalid(code, reasons.get(fold_code(code), default))
        for code in cart.discount_codes
        if fold_code(code) not in applied
    ]


def _check_shipping(body: Fields, quote: Quote, *, has_errors: bool) -> None:
    rates = {rate.id: rate.amount for rate in quote.shipping_options}
    if len(rates) < len(quote.shipping_options):
        raise body.error("shipping_options", "must have distinct ids")
    if not quote.shipping_option and (has_errors or not rates):
        return
    if quote.shipping_option not in rates:
        raise body.error("shipping_option", "must be the id of one of shipping_options")
    if rates[quote.shipping_option] != quote.shipping_amount:
        raise body.error("shipping_amount", "must be the amount of the chosen shipping option")


def _check_sums(body: Fields, quote: Quote) -> None:
    if sum(line.tax for line in quote.lines) > quote.tax_amount:
        raise body.error("tax_amount", "must include the tax of every line")
    for parts in (
        [line.discount for line in quote.lines],
        [discount.amount for discount in quote.discounts],
    ):
        if sum(parts) > quote.discount_amount:
            raise body.error("discount_amount", "must include every discount")
    if quote.discount_amount > quote.subtotal + quote.shipping_amount:
        raise body.error("discount_amount", "must not exceed the items and shipping")
    if body.integer("total") != quote.total:
        raise body.error("total", f"must be the sum of its parts, which is {quote.total}")

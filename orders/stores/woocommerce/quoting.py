"""Turn the store's cart into a quote. Pure functions.

The quote's `reference` has what the order needs beyond the quoted lines:

    products  the ids of each line's product
    shipping  the method, amount and tax of each package
    fees      the name, amount and tax of each fee, negative for a credit
    state     the store's code for the address's state
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from decimal import ROUND_HALF_UP, Decimal
from typing import Any

from orders.currencies import is_currency
from orders.stores import quotes
from orders.stores.base import StoreUnavailable, UnknownProducts
from orders.stores.quotes import (
    AppliedDiscount,
    Cart,
    CartItem,
    Message,
    Quote,
    QuotedLine,
    ShippingRate,
)
from orders.stores.woocommerce.carts import ADDRESS, COUPON, ITEM, StoreCart
from orders.stores.woocommerce.products import Product
from orders.stores.woocommerce.values import decimal, minor, plain_name, plain_text

NOT_FOR_SALE = (
    "woocommerce_rest_product_not_purchasable",
    "woocommerce_rest_cart_invalid_product",
    "woocommerce_rest_cart_invalid_parent_product",
)


class _Prices:
    """Converts the Store API's amounts, which are in units of the store's last decimal."""

    def __init__(self, totals: Mapping[str, Any]) -> None:
        self.currency: str = totals["currency_code"].lower()
        self._decimals = int(totals["currency_minor_unit"])
        if not is_currency(self.currency):
            raise StoreUnavailable("The store's currency is not an ISO 4217 currency.")

    def __call__(self, amount: object) -> int:
        return minor(f"{decimal(amount).scaleb(-self._decimals):f}", self.currency)


def build_quote(cart: Cart, products: Mapping[str, Product], store_cart: StoreCart) -> Quote:
    """Return a quote with the cart's total, plus any lines that the cart did not take.

    A quote has no fees, so they count as shipping, and credits as a discount.
    """
    if unknown := [
        sku
        for (kind, sku), error in store_cart.errors.items()
        if kind == ITEM and error.code in NOT_FOR_SALE
    ]:
        raise UnknownProducts(unknown)
    contents, totals = store_cart.contents, store_cart.contents["totals"]
    price = _Prices(totals)
    entries = {entry["id"]: entry for entry in reversed(contents["items"])}
    taken = {sku: entries[product.id] for sku, product in products.items() if product.id in entries}
    lines = tuple(
        _line(item, products[item.sku], taken.get(item.sku), price) for item in cart.items
    )
    chosen = [
        rate
        for package in store_cart.packages
        for rate in package["shipping_rates"]
        if rate["selected"]
    ]
    shipping = price(totals["total_shipping"] or 0)
    goods = sum(price(entry["totals"]["line_total"]) for entry in taken.values())
    tax, fees = _tax_and_fees(contents, price, goods + shipping)
    options = _shipping_options(store_cart, price)
    rate_ids = {rate["rate_id"] for rate in chosen}
    option = rate_ids.pop() if len(rate_ids) == 1 else ""
    discounts = _discounts(cart, contents, price)
    return Quote(
        currency=price.currency,
        lines=lines,
        shipping_amount=shipping + sum(max(fee["amount"], 0) for fee in fees),
        tax_amount=tax,
        discount_amount=sum(line.discount for line in lines)
        - sum(min(fee["amount"], 0) for fee in fees),
        shipping_option=option,
        shipping_options=options,
        discounts=discounts,
        messages=(
            *_item_messages(lines, taken, store_cart),
            *_shipping_messages(cart, store_cart, option),
            *_coupon_messages(cart, store_cart, discounts),
        ),
        reference={
            "products": [products[item.sku].ids for item in cart.items],
            "shipping": [_shipping_reference(rate, price) for rate in chosen],
            "fees": fees,
            "state": plain_name(contents["shipping_address"]["state"]) if cart.address else "",
        },
    )


def _line(
    item: CartItem, product: Product, entry: Mapping[str, Any] | None, price: _Prices
) -> QuotedLine:
    if entry is None or entry["quantity"] != item.quantity:
        # A message or the stock blocks completion, so the listed price is enough.
        subtotal = total = minor(f"{product.price * item.quantity:f}", price.currency)
        tax = 0
    else:
        subtotal, total, tax = (
            price(entry["totals"][name])
            for name in ("line_subtotal", "line_total", "line_total_tax")
        )
    subtotal = max(subtotal, total)
    return QuotedLine(
        sku=item.sku,
        name=product.name,
        quantity=item.quantity,
        unit_amount=int((Decimal(subtotal) / item.quantity).quantize(1, ROUND_HALF_UP)),
        subtotal=subtotal,
        discount=subtotal - total,
        tax=tax,
        stock=product.stock,
    )


def _tax_and_fees(
    contents: Mapping[str, Any], price: _Prices, goods_and_shipping: int
) -> tuple[int, list[dict[str, Any]]]:
    """Account for the rest of the cart's total. The store rounds each part of it separately."""
    totals = contents["totals"]
    tax = price(totals["total_tax"])
    fees: list[dict[str, Any]] = [
        {
            "name": plain_name(fee["name"]) or "Fee",
            "amount": price(fee["totals"]["total"]),
            "tax": price(fee["totals"]["total_tax"]),
        }
        for fee in contents["fees"]
    ]
    rest = price(totals["total_price"]) - goods_and_shipping - tax
    rest -= sum(fee["amount"] for fee in fees)
    is_rounding = abs(rest) <= max(price(1), 1) * (len(contents["items"]) + len(fees) + 2)
    if is_rounding and tax > 0 and tax + rest >= 0:
        return tax + rest, fees
    if rest:
        fees.append({"name": "Rounding" if is_rounding else "Adjustment", "amount": rest, "tax": 0})
    return tax, fees


def _shipping_options(store_cart: StoreCart, price: _Prices) -> tuple[ShippingRate, ...]:
    """Return the rates that every package has, each with the price for all of them."""
    packages = [
        {rate["rate_id"]: rate for rate in package["shipping_rates"]}
        for package in store_cart.packages
    ]
    if not packages or (ADDRESS, "") in store_cart.errors:
        return ()
    return tuple(
        ShippingRate(
            id=rate_id,
            name=plain_text(rate["name"], most=200),
            amount=sum(price(package[rate_id]["price"]) for package in packages),
            description=plain_text(rate.get("description") or rate.get("delivery_time")),
        )
        for rate_id, rate in packages[0].items()
        if all(rate_id in package for package in packages)
    )


def _shipping_reference(rate: Mapping[str, Any], price: _Prices) -> dict[str, Any]:
    return {
        "method_id": rate["method_id"] or "other",
        "instance_id": str(rate["instance_id"]),
        "name": plain_text(rate["name"], most=200),
        "amount": price(rate["price"]),
        "tax": price(rate["taxes"]),
    }


def _discounts(
    cart: Cart, contents: Mapping[str, Any], price: _Prices
) -> tuple[AppliedDiscount, ...]:
    """The store ignores a code's case, so each keeps the buyer's spelling."""
    spellings = {_code_key(code): code for code in reversed(cart.discount_codes)}
    return tuple(
        AppliedDiscount(
            code=spellings.get(_code_key(coupon["code"])) or plain_name(coupon["code"]),
            amount=price(coupon["totals"]["total_discount"]),
        )
        for coupon in contents["coupons"]
    )


def _code_key(code: object) -> str:
    return plain_name(code).casefold()


def _item_messages(
    lines: tuple[QuotedLine, ...], taken: Mapping[str, Any], store_cart: StoreCart
) -> Iterator[Message]:
    for line in lines:
        quantity = taken[line.sku]["quantity"] if line.sku in taken else 0
        is_short = line.stock is not None and line.stock < line.quantity
        if quantity != line.quantity and not is_short:
            error = store_cart.errors.get((ITEM, line.sku))
            reason = error.message if error else f"The store allows a quantity of {quantity}."
            yield quotes.item_unavailable(f"{line.sku}: {reason}")
    for problem in store_cart.contents["errors"]:
        if "coupon" not in str(problem["code"]):
            yield quotes.item_unavailable(plain_text(problem["message"]))


def _shipping_messages(cart: Cart, store_cart: StoreCart, option: str) -> Iterator[Message]:
    packages = store_cart.packages
    if error := store_cart.errors.get((ADDRESS, "")):
        yield quotes.address_undeliverable(f"The store rejected the address. {error.message}")
    elif not store_cart.contents["needs_shipping"]:
        return
    elif not cart.address:
        yield quotes.address_required()
    elif not packages:
        message = "The store needs the city, state and postal code to calculate shipping."
        yield quotes.address_undeliverable(message)
    elif not all(any(rate["selected"] for rate in pack["shipping_rates"]) for pack in packages):
        yield quotes.address_undeliverable()
    elif cart.shipping_option and cart.shipping_option != option:
        yield quotes.shipping_option_unavailable(cart.shipping_option)


def _coupon_messages(
    cart: Cart, store_cart: StoreCart, discounts: tuple[AppliedDiscount, ...]
) -> Iterator[Message]:
    applied = {_code_key(discount.code) for discount in discounts}
    for code in cart.discount_codes:
        if _code_key(code) not in applied:
            error = store_cart.errors.get((COUPON, code))
            reason = error.message if error else "It cannot be combined with the other codes."
            yield quotes.discount_code_invalid(code, reason)

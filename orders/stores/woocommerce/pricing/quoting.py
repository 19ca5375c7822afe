"""Turn the store's cart into a quote. Pure functions.

The quote's `reference` has the order data beyond the quoted lines:

    products  the ids of each line's product, and any `meta_data` of the line
    shipping  the method, amount, tax and `meta_data` of each package
    fees      the name, amount and tax of each fee, negative for a credit
    rounding  by SKU, the amount added to a line's net amount so that the quote adds up
    state     the store's code for the address's state

A quote with fees also has what Sarvex needs to refund each fee separately:

    line_taxes  each line's tax, less its share of the credits' tax
    part_rates  the positions in `tax_lines` of each line, each fee and the shipping, if known
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict
from decimal import ROUND_HALF_UP, Decimal
from typing import Any

from orders.base import storable
from orders.base.discount_codes import store_spelling
from orders.currencies import is_currency
from orders.stores.base import StoreUnavailable, UnknownProducts
from orders.stores.quotes import (
    AppliedDiscount,
    Cart,
    CartItem,
    Quote,
    QuotedLine,
    ShippingRate,
)
from orders.stores.woocommerce.catalogue.products import Product
from orders.stores.woocommerce.pricing import cart_messages
from orders.stores.woocommerce.pricing.cart_taxes import with_taxes
from orders.stores.woocommerce.pricing.carts import ADDRESS, ITEM, StoreCart, is_pickup
from orders.stores.woocommerce.pricing.coupons import code_key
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
    """Return a quote with the cart's total, plus any lines that the cart rejected.

    Fees count towards its shipping, and credits towards its discount.
    """
    if unknown := [
        sku
        for (kind, sku), error in store_cart.errors.items()
        if kind == ITEM and error.code in NOT_FOR_SALE
    ]:
        raise UnknownProducts(unknown)
    contents, totals = store_cart.contents, store_cart.contents["totals"]
    price = _Prices(totals)
    accepted = _entries_by_sku(cart, products, store_cart)
    chosen = [
        rate
        for package in store_cart.packages
        for rate in package["shipping_rates"]
        if rate["selected"]
    ]
    shipping = price(totals["total_shipping"] or 0)
    nets = {sku: price(entry["totals"]["line_total"]) for sku, entry in accepted.items()}
    tax, fees = _tax_and_fees(contents, price, sum(nets.values()) + shipping)
    rounding = _net_rounding(totals, price, nets, tax)
    tax -= sum(rounding.values())
    lines = tuple(
        _line(item, products[item.sku], accepted.get(item.sku), price, rounding.get(item.sku, 0))
        for item in cart.items
    )
    if any(is_pickup(rate) and rate["rate_id"] != cart.shipping_option for rate in chosen):
        # A store that ships nowhere selects a pickup, and its cart cannot do without a rate.
        chosen, shipping, tax = [], 0, max(tax - price(totals["total_shipping_tax"] or 0), 0)
    options = _shipping_options(store_cart, price)
    rate_ids = {rate["rate_id"] for rate in chosen}
    option = rate_ids.pop() if len(rate_ids) == 1 else ""
    discounts = _discounts(cart, store_cart, price)
    quote = Quote(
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
            *cart_messages.item_messages(lines, accepted, store_cart),
            *cart_messages.backorder_messages(products, accepted),
            *cart_messages.shipping_messages(cart, store_cart, chosen, option),
            *cart_messages.coupon_messages(cart, store_cart, discounts),
        ),
        reference={
            "products": [
                _line_reference(products[item.sku], accepted.get(item.sku)) for item in cart.items
            ],
            "shipping": [_shipping_reference(rate, price) for rate in chosen],
            "fees": fees,
            "rounding": rounding,
            "state": plain_name(contents["shipping_address"]["state"]) if cart.address else "",
            "postcode": plain_name(contents["shipping_address"].get("postcode")),
        },
    )
    return with_taxes(quote, accepted, totals, price)


def _entries_by_sku(
    cart: Cart, products: Mapping[str, Product], store_cart: StoreCart
) -> dict[str, Any]:
    """A variation has an entry for each choice of its "Any" attributes, in the order added."""
    entries, accepted = list(store_cart.contents["items"]), {}
    for item in cart.items:
        entry = next((entry for entry in entries if entry["id"] == products[item.sku].id), None)
        if entry and (ITEM, item.sku) not in store_cart.errors:
            accepted[item.sku] = entry
            entries.remove(entry)
    return accepted


def _line_reference(product: Product, entry: Mapping[str, Any] | None) -> dict[str, Any]:
    """Return the fields that the store's own checkout gives the order's line."""
    if entry is None:
        return dict(product.ids)
    keys = {plain_name(v["attribute"]): v.get("raw_attribute", "") for v in entry["variation"]}
    meta = {
        keys.get(selection.label, "").removeprefix("attribute_") or selection.key: selection.value
        for selection in product.selections
    }
    if entry.get("show_backorder_badge") and (count := cart_messages.backordered(product, entry)):
        meta["Backordered"] = str(count)
    meta_data = [{"key": key, "value": value} for key, value in meta.items()]
    return {**product.ids, "meta_data": meta_data} if meta_data else dict(product.ids)


def _line(
    item: CartItem, product: Product, entry: Mapping[str, Any] | None, price: _Prices, rounding: int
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
        subtotal, total = subtotal + rounding, total + rounding
    subtotal = max(subtotal, total)
    return QuotedLine(
        sku=item.sku,
        name=product.name,
        options=dict(product.options),
        quantity=item.quantity,
        unit_amount=int((Decimal(subtotal) / item.quantity).quantize(1, ROUND_HALF_UP)),
        subtotal=subtotal,
        discount=subtotal - total,
        tax=tax,
        stock=product.stock,
        stock_sku=product.stock_sku,
        requires_shipping=product.requires_shipping,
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
    remainder = price(totals["total_price"]) - goods_and_shipping - tax
    remainder -= sum(fee["amount"] for fee in fees)
    is_rounding = abs(remainder) <= max(price(1), 1) * (len(contents["items"]) + len(fees) + 2)
    if is_rounding and tax > 0 and tax + remainder >= 0:
        return tax + remainder, fees
    if remainder:
        fees.append(
            {"name": "Rounding" if is_rounding else "Adjustment", "amount": remainder, "tax": 0}
        )
    return tax, fees


def _net_rounding(
    totals: Mapping[str, Any], price: _Prices, nets: Mapping[str, int], tax: int
) -> dict[str, int]:
    """Return the part of `tax` that is the rounding of net amounts, for the largest line.

    A cart shows the tax that its order will have only if a single rate applies.
    """
    taxes = [price(line["price"]) for line in totals.get("tax_lines") or ()]
    remainder = tax - taxes[0] if len(taxes) == 1 else 0
    if not 0 < abs(remainder) <= min(price(1) * (len(nets) + 1), max(nets.values(), default=0)):
        return {}
    return {max(nets, key=nets.__getitem__): remainder}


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
            name=plain_text(rate["name"], max_length=200),
            amount=sum(price(package[rate_id]["price"]) for package in packages),
            description=plain_text(rate.get("description") or rate.get("delivery_time"))
            or _pickup_address(rate),
            is_pickup=is_pickup(rate),
            amount_with_tax=sum(
                price(package[rate_id][part]) for package in packages for part in ("price", "taxes")
            ),
        )
        for rate_id, rate in packages[0].items()
        if all(rate_id in package for package in packages)
    )


def _rate_meta(rate: Mapping[str, Any]) -> dict[str, str]:
    """Return the rate's text details, such as a pickup's location. They may contain entities."""
    return {
        storable.text(str(entry["key"]), max_length=255): storable.text(
            str(entry["value"]), max_length=2000
        )
        for entry in rate.get("meta_data") or ()
        if isinstance(entry["value"], str | int | float)
    }


def _pickup_address(rate: Mapping[str, Any]) -> str:
    return plain_text(_rate_meta(rate).get("pickup_address"))


def _shipping_reference(rate: Mapping[str, Any], price: _Prices) -> dict[str, Any]:
    return {
        "method_id": rate["method_id"] or "other",
        "instance_id": str(rate["instance_id"]),
        "name": plain_text(rate["name"], max_length=200),
        "amount": price(rate["price"]),
        "tax": price(rate["taxes"]),
        "meta_data": [{"key": key, "value": value} for key, value in _rate_meta(rate).items()],
    }


def _discounts(cart: Cart, store_cart: StoreCart, price: _Prices) -> tuple[AppliedDiscount, ...]:
    """The store ignores a code's case, so each keeps the buyer's spelling."""
    spellings = {code_key(code): store_spelling(code) for code in reversed(cart.discount_codes)}
    return tuple(
        AppliedDiscount(
            code=spellings.get(code_key(coupon["code"])) or plain_name(coupon["code"]),
            amount=price(coupon["totals"]["total_discount"]),
            **asdict(store_cart.limits_of(coupon["code"])),
        )
        for coupon in store_cart.contents["coupons"]
    )

"""A cart as the Store API returns it. Amounts are strings in the shop's own minor units."""

from __future__ import annotations

import hashlib
from decimal import ROUND_HALF_DOWN, Decimal

from . import attributes, products
from .cart import Amount, Cart, Pricing, Rate
from .coupons import Discountable
from .order_rendering import SYMBOLS
from .shop import PRECISION, ZERO, Record, Shop, rounded, total_of

MAX_QUANTITY = 9999


def item_key(product_id: int, choices: object = None) -> str:
    text = f"{product_id}{choices or ''}"
    return hashlib.md5(text.encode(), usedforsecurity=False).hexdigest()


def max_quantity(shop: Shop, product: Record) -> int:
    if products.parent_of(shop, product)["sold_individually"]:
        return 1
    limit = products.stock_limit(shop, product)
    return MAX_QUANTITY if limit is None else limit


def _minor(amount: Decimal, places: int) -> str:
    return str(int(rounded(amount, places).scaleb(places)))


def _money(shop: Shop, **amounts: Decimal | None) -> Record:
    symbol = SYMBOLS.get(shop.options["currency"], shop.options["currency"])
    return {
        **{
            name: None if amount is None else _minor(amount, shop.decimals)
            for name, amount in amounts.items()
        },
        "currency_code": shop.options["currency"],
        "currency_symbol": symbol,
        "currency_minor_unit": shop.decimals,
        "currency_decimal_separator": ".",
        "currency_thousand_separator": ",",
        "currency_prefix": symbol,
        "currency_suffix": "",
    }


def render_cart(shop: Shop, cart: Cart) -> Record:
    pricing = Pricing(shop, cart)
    totals = _totals(pricing)
    return {
        "items": [_item(pricing, line) for line in pricing.lines],
        "coupons": [_coupon(pricing, coupon) for coupon in pricing.coupons],
        "fees": [_fee(shop, name, fee) for name, fee in pricing.fees.items()],
        "totals": totals,
        "shipping_address": dict(cart.customer["shipping"]),
        "billing_address": dict(cart.customer["billing"]),
        "needs_payment": totals["total_price"] != "0",
        "needs_shipping": pricing.needs_shipping,
        "payment_requirements": ["products"],
        "has_calculated_shipping": pricing.has_calculated_shipping,
        "shipping_rates": [_package(pricing)] if pricing.has_calculated_shipping else [],
        "items_count": sum(cart.quantities.values()),
        "items_weight": 0,
        "cross_sells": [],
        "errors": [*_stock_errors(pricing), *pricing.errors],
        "payment_methods": shop.options["gateways"],
        "extensions": {},
    }


def _totals(pricing: Pricing) -> Record:
    """Each total is rounded on its own, so the parts may not add up to `total_price`."""
    shop, shipping, calculated = pricing.shop, pricing.shipping, pricing.has_calculated_shipping
    subtotals = [pricing.subtotal(line) for line in pricing.lines]
    totals = [pricing.total(line) for line in pricing.lines]
    items_tax = total_of(shop.line_tax(amount.taxes.values()) for amount in totals)
    # The cart rounds half a cent of shipping tax up, where an order may round it down.
    shipping_tax = total_of(map(shop.line_amount, shipping.taxes.values()))
    net = total_of(shop.line_amount(amount.net) for amount in totals) + shipping.net
    fees = pricing.fees.values()
    fees_net = total_of(fee.net for fee in fees)
    fees_tax = total_of(shop.line_tax(fee.taxes.values()) for fee in fees)
    discount, discount_tax = pricing.discount(pricing.cart.codes)
    amounts = _money(
        shop,
        total_items=total_of(shop.line_amount(amount.net) for amount in subtotals),
        total_items_tax=total_of(shop.line_tax(amount.taxes.values()) for amount in subtotals),
        total_fees=fees_net,
        total_fees_tax=fees_tax,
        total_discount=discount,
        total_discount_tax=discount_tax,
        total_shipping=shipping.net if calculated else None,
        total_shipping_tax=shipping_tax if calculated else None,
        total_price=net + items_tax + shipping_tax + fees_net + fees_tax,
        total_tax=shop.round_tax(items_tax + shop.round(shipping_tax + fees_tax)),
    )
    tax_lines = []
    for rate in shop.all("tax_rates"):
        key = str(rate["id"])
        if any(parts := [amount.taxes.get(key, ZERO) for amount in (*totals, *fees, shipping)]):
            price, percent = _minor(shop.line_tax(parts), shop.decimals), float(rate["rate"])
            tax_lines.append({"name": rate["name"], "price": price, "rate": f"{percent:g}%"})
    return amounts | {"tax_lines": tax_lines}


def _html(text: str) -> str:
    return text.replace("&amp;", "&").replace("&", "&#038;").replace("'", "&#8217;")


def _item(pricing: Pricing, line: Discountable) -> Record:
    shop, product = pricing.shop, line.product
    subtotal, total = pricing.subtotal(line), pricing.total(line)
    parent, owner = products.parent_of(shop, product), products.stock_owner(shop, product)
    is_short = owner["stock"] is not None and owner["stock"] < line.quantity
    values = product["attributes"] | dict(line.choices) if product["parent_id"] else {}
    price = pricing.displayed_price(product, products.price(product))
    regular = pricing.displayed_price(product, Decimal(product["price"] or 0))
    prices = {"price": price, "regular_price": regular, "sale_price": price}
    raw_prices = {name: _minor(amount, PRECISION) for name, amount in prices.items()}
    return {
        "key": item_key(line.product["id"], line.choices),
        "id": product["id"],
        "type": product["type"],
        "quantity": line.quantity,
        "quantity_limits": {
            "minimum": 1,
            "maximum": max_quantity(shop, product),
            "multiple_of": 1,
            "editable": not parent["sold_individually"],
        },
        "name": _html(parent["name"]),
        "sku": _html(product["sku"]),
        "low_stock_remaining": None,
        "backorders_allowed": owner["backorders"] != "no",
        "show_backorder_badge": is_short and owner["backorders"] == "notify",
        "sold_individually": parent["sold_individually"],
        "variation": [
            {"raw_attribute": f"attribute_{key}", "attribute": name, "value": values[name]}
            for key, name in sorted((attributes.meta_key(shop, name), name) for name in values)
        ],
        "item_data": [],
        "prices": {
            **_money(shop, **prices),
            "price_range": None,
            "raw_prices": {"precision": PRECISION, **raw_prices},
        },
        "totals": _money(
            shop,
            line_subtotal=subtotal.net,
            line_subtotal_tax=shop.line_tax(subtotal.taxes.values()),
            line_total=total.net,
            line_total_tax=shop.line_tax(total.taxes.values()),
        ),
        "extensions": {},
    }


def _fee(shop: Shop, name: str, fee: Amount) -> Record:
    tax = rounded(shop.line_tax(fee.taxes.values()), shop.decimals, ROUND_HALF_DOWN)
    return {
        "key": name.lower().replace(" ", "-"),
        "name": _html(name),
        "totals": _money(shop, total=fee.net, total_tax=tax),
    }


def _coupon(pricing: Pricing, coupon: Record) -> Record:
    discount, tax = (
        rounded(amount, pricing.shop.decimals, ROUND_HALF_DOWN)
        for amount in pricing.discount([coupon["code"]])
    )
    return {
        "code": coupon["code"],
        "discount_type": coupon["discount_type"],
        "totals": _money(pricing.shop, total_discount=discount, total_discount_tax=tax),
    }


def _package(pricing: Pricing) -> Record:
    address = pricing.cart.customer["shipping"]
    fields = ("address_1", "address_2", "city", "state", "postcode", "country")
    return {
        "package_id": 0,
        "name": "Shipment",
        "destination": {name: address[name] for name in fields},
        "items": [
            {
                "key": item_key(line.product["id"], line.choices),
                "name": line.product["name"],
                "quantity": line.quantity,
            }
            for line in pricing.parcel
        ],
        "shipping_rates": [_rate(pricing, rate) for rate in pricing.rates],
    }


def _rate_meta(pricing: Pricing, method: Record) -> Record:
    items = ", ".join(f"{line.product['name']} &times; {line.quantity}" for line in pricing.parcel)
    if method["method"] != "pickup_location":
        return {"Items": items}
    return {
        "pickup_location": method["name"],
        "pickup_address": "{address_1}, {city}, {state} {postcode}".format(**method["address"]),
        "pickup_details": method["details"],
        "Items": items,
    }


def _rate(pricing: Pricing, rate: Rate) -> Record:
    meta = _rate_meta(pricing, rate.method)
    return {
        "rate_id": rate.id,
        "name": _html(rate.method["title"]),
        "description": "",
        "delivery_time": "",
        "instance_id": 0 if rate.method["method"] == "pickup_location" else rate.method["id"],
        "method_id": rate.method["method"],
        "meta_data": [{"key": key, "value": value} for key, value in meta.items()],
        "selected": rate.id == pricing.cart.chosen_rate,
        **_money(pricing.shop, price=rate.cost.net, taxes=total_of(rate.cost.taxes.values())),
    }


def _stock_errors(pricing: Pricing) -> list[Record]:
    """Report items whose stock fell after they were added."""
    errors = []
    for line in pricing.lines:
        name, limit = line.product["name"], products.stock_limit(pricing.shop, line.product)
        if products.stock_status(pricing.shop, line.product) == "outofstock":
            code, message = "out_of_stock", f"{name} is out of stock and cannot be purchased."
        elif limit is not None and limit < line.quantity:
            code, message = "partially_out_of_stock", f"There is not enough {name} in stock."
        else:
            continue
        errors.append({"code": f"woocommerce_rest_product_{code}", "message": message})
    return errors

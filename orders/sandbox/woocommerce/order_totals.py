"""An order's taxes, discounts and total. The shop calculates them whatever a request says."""

from __future__ import annotations

import json
from collections import defaultdict
from decimal import Decimal

from . import coupons, taxes
from .order_lines import set_meta
from .shop import ZERO, Record, Shop, total_of

NO_PRODUCT = {"id": 0, "parent_id": 0}


def product_of(shop: Shop, item: Record) -> Record | None:
    return shop.get("products", item["variation_id"] or item["product_id"])


def _tax_status(shop: Shop, item: Record) -> str:
    """An item whose product is unknown is taxable."""
    product = product_of(shop, item)
    return str(product["tax_status"]) if product else "taxable"


def _shipping_status(shop: Shop, line: Record) -> str:
    method = shop.get("shipping_methods", line["instance_id"])
    return "taxable" if method is None or method["taxable"] else "none"


def _tax_classes(shop: Shop, order: Record) -> list[str]:
    taxed = (item for item in order["line_items"] if _tax_status(shop, item) != "none")
    return [item["tax_class"] for item in taxed if item["tax_class"] != "0"]


def _address(shop: Shop, order: Record) -> Record:
    """A pickup is taxed at the shop's own address, unless its line has the location's."""
    for line in order["shipping_lines"]:
        meta = {entry["key"]: entry["value"] for entry in line["meta_data"]}
        location = meta.get("_pickup_location_address")
        is_pickup = line["method_id"] in taxes.PICKUP_METHODS
        if is_pickup and isinstance(location, dict) and location.get("country"):
            return location
    return taxes.taxed_address(shop, order, [line["method_id"] for line in order["shipping_lines"]])


def _is_exempt(order: Record) -> bool:
    meta = {entry["key"]: entry["value"] for entry in order["meta_data"]}
    return meta.get("is_vat_exempt") == "yes"


def _item_rates(shop: Shop, order: Record, item: Record) -> list[Record]:
    if _tax_status(shop, item) != "taxable" or _is_exempt(order):
        return []
    return taxes.find_rates(shop, _address(shop, order), item["tax_class"])


def _stored(amounts: taxes.Taxes) -> dict[str, str]:
    return {rate_id: str(tax) for rate_id, tax in amounts.items()}


def calculate(shop: Shop, order: Record) -> None:
    items, fees, shipping = order["line_items"], order["fee_lines"], order["shipping_lines"]
    subtotal = total_of(shop.line_amount(item["subtotal"]) for item in items)
    items_total = total_of(shop.line_amount(item["total"]) for item in items)
    shipping_total = total_of(shop.round(Decimal(line["total"])) for line in shipping)
    net = items_total + shipping_total
    for fee in fees:
        if 0 < net < -Decimal(fee["total"]):
            fee["total"] = str(-net)
        net += Decimal(fee["total"])
    _calculate_taxes(shop, order)
    cart_tax = total_of(line["tax_total"] for line in order["tax_lines"])
    shipping_tax = total_of(line["shipping_tax_total"] for line in order["tax_lines"])
    discount_tax = total_of(
        shop.line_tax(item["subtotal_taxes"].values()) - shop.line_tax(item["taxes"].values())
        for item in items
    )
    totals = {
        "discount_total": shop.round(subtotal - items_total),
        "discount_tax": shop.round_tax(discount_tax),
        "shipping_total": shipping_total,
        "shipping_tax": shipping_tax,
        "cart_tax": cart_tax,
        "total": shop.round(net + cart_tax + shipping_tax),
        "total_tax": shop.round(cart_tax + shipping_tax),
    }
    order["totals"] = _stored(totals)


def _calculate_taxes(shop: Shop, order: Record) -> None:
    items = order["line_items"]
    for item in items:
        rates = _item_rates(shop, order, item)
        item["taxes"] = _stored(taxes.added_to(Decimal(item["total"]), rates))
        item["subtotal_taxes"] = _stored(taxes.added_to(Decimal(item["subtotal"]), rates))
    for fee in order["fee_lines"]:
        fee["taxes"] = {} if _is_exempt(order) else _stored(_fee_taxes(shop, order, fee))
    # An order without items has shipping of the standard class.
    classes = _tax_classes(shop, order) if items else [""]
    rates = taxes.shipping_rates(shop, _address(shop, order), classes)
    for line in order["shipping_lines"]:
        taxable = _shipping_status(shop, line) == "taxable" and not _is_exempt(order)
        line["taxes"] = _stored(taxes.added_to(Decimal(line["total"]), rates if taxable else []))
    collect_tax_lines(shop, order)


def _fee_taxes(shop: Shop, order: Record, fee: Record) -> taxes.Taxes:
    """A negative fee lowers the tax of the other lines in proportion, even if it is not taxable."""
    amount, address = Decimal(fee["total"]), _address(shop, order)
    if amount >= 0:
        rates = taxes.find_rates(shop, address, fee["tax_class"])
        return taxes.added_to(amount, rates if fee["tax_status"] == "taxable" else [])
    lines = [(item, _tax_status(shop, item)) for item in order["line_items"]]
    lines += [(other, other["tax_status"]) for other in order["fee_lines"]]
    lines += [(line, _shipping_status(shop, line)) for line in order["shipping_lines"]]
    inherited = next(iter(_tax_classes(shop, order)), "")
    costs: defaultdict[str | None, Decimal] = defaultdict(Decimal)
    for line, status in lines:
        tax_class = line.get("tax_class", inherited) if status == "taxable" else None
        costs[tax_class] += max(ZERO, Decimal(line["total"]))
    result: taxes.Taxes = {}
    for tax_class, cost in costs.items():
        if tax_class is not None and cost:
            share = amount * cost / total_of(costs.values())
            result |= taxes.added_to(share, taxes.find_rates(shop, address, tax_class))
    return result


def collect_tax_lines(shop: Shop, order: Record) -> None:
    groups = {
        "tax_total": order["line_items"] + order["fee_lines"],
        "shipping_tax_total": order["shipping_lines"],
    }
    ids = {line["rate_id"]: line["id"] for line in order["tax_lines"]}
    used = {rate_id for lines in groups.values() for line in lines for rate_id in line["taxes"]}
    order["tax_lines"] = [
        {
            "id": ids.get(rate_id) or shop.next_id("item"),
            "rate_id": rate_id,
            **{
                name: str(shop.line_tax(line["taxes"].get(rate_id, ZERO) for line in lines))
                for name, lines in groups.items()
            },
        }
        for rate_id in sorted(used, key=int)
    ]


def replace_coupons(shop: Shop, order: Record, codes: list[str]) -> None:
    """Discount each item from its `subtotal`, which discards the `total` that was sent.

    Raises:
        InvalidCoupon
    """
    items, gross = order["line_items"], order["prices_include_tax"]
    lines = [
        coupons.Discountable(
            product_of(shop, item) or NO_PRODUCT,
            item["quantity"],
            Decimal(item["subtotal"])
            + (shop.line_tax(item["subtotal_taxes"].values()) if gross else 0),
        )
        for item in items
    ]
    previous = [line["code"] for line in order["coupon_lines"]]
    if not codes and not previous:
        return
    email = order["billing"]["email"]
    for code in codes:
        if code.lower() not in previous:
            coupons.validate(shop, code, lines, email, customer_id=order.get("customer_id", 0))
    for code in previous:
        coupons.remove_use(shop, code, order)
    for item in items:
        item["total"] = item["subtotal"]
    order["coupon_lines"] = []
    for code in codes:
        calculate(shop, order)  # The order stays like this if the next coupon is invalid.
        coupon = coupons.validate(shop, code, lines, email, customer_id=order.get("customer_id", 0))
        coupons.apply(shop, coupon, lines)
        coupons.count_use(shop, coupon["code"], order, 1)
        discount = discount_tax = ZERO
        for item, line in zip(items, lines, strict=True):
            amount = line.discounts.get(coupon["code"], ZERO)
            calculate_tax = taxes.included_in if gross else taxes.added_to
            tax = total_of(calculate_tax(amount, _item_rates(shop, order, item)).values())
            net = amount - tax if gross else amount
            item["total"] = str(max(ZERO, Decimal(item["total"]) - net))
            tax = shop.line_tax([tax])
            discount += amount - tax if gross else amount
            discount_tax += tax
        order["coupon_lines"].append(_coupon_line(shop, coupon, discount, discount_tax))
    calculate(shop, order)


def _coupon_line(shop: Shop, coupon: Record, discount: Decimal, tax: Decimal) -> Record:
    """Its amounts have no trailing zeros, whatever `dp` a request has."""
    kind, amount = coupon["discount_type"], Decimal(coupon["amount"])
    nominal = int(amount) if amount == int(amount) else float(amount)
    info = [coupon["id"], coupon["code"], None if kind == "fixed_cart" else kind, nominal]
    info += [True] if coupon["free_shipping"] else []
    line = {
        "id": shop.next_id("item"),
        "code": coupon["code"],
        "discount": f"{discount.normalize():f}",
        "discount_tax": f"{tax.normalize():f}",
        "meta_data": [],
        "discount_type": kind,
        "nominal_amount": nominal,
        "free_shipping": coupon["free_shipping"],
    }
    set_meta(shop, line, "coupon_info", json.dumps(info, separators=(",", ":")), "item_meta")
    return line

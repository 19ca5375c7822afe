"""Writes the lines and the meta data of a request into an order."""

from __future__ import annotations

import re
from collections.abc import Callable
from decimal import Decimal
from typing import Any

from . import attributes, products, taxes
from .shop import Record, Shop
from .wire import ApiError, Params, invalid_param

# The fields that a request can set. All are strings except `quantity`; `name` takes any type.
WRITABLE = {
    "line_items": ("name", "quantity", "subtotal", "total", "tax_class"),
    "shipping_lines": ("method_id", "method_title", "instance_id", "total"),
    "fee_lines": ("name", "tax_class", "tax_status", "total"),
}
AMOUNTS = ("subtotal", "total")


def parse_amount(text: str) -> str:
    """WooCommerce drops the characters that it does not understand, and reports no error."""
    match = re.match(r"-?\d*\.?\d+", re.sub(r"[^-\d.]", "", text))
    return str(Decimal(match[0])) if match else "0"


def check_types(params: Params) -> None:
    for kind, names in WRITABLE.items():
        for index, line in enumerate(params.records(kind)):
            for name in line.keys() & {*names, "sku"} - {"name", "method_id", "method_title"}:
                expected, label = (int, "integer") if name == "quantity" else (str, "string")
                if not isinstance(line[name], expected):
                    raise invalid_param(kind, f"{kind}[{index}][{name}] is not of type {label}.")


def set_meta(shop: Shop, owner: Record, key: str, value: Any, sequence: str = "meta") -> None:
    entry = next((entry for entry in owner["meta_data"] if entry["key"] == key), None)
    if entry is None:
        owner["meta_data"].append({"id": shop.next_id(sequence), "key": key, "value": value})
    else:
        entry["value"] = value


def write_meta(shop: Shop, owner: Record, params: Params, sequence: str = "meta") -> None:
    for entry in params.records("meta_data"):
        if "key" in entry:
            set_meta(shop, owner, entry["key"], entry.get("value"), sequence)


def write_lines(shop: Shop, order: Record, params: Params) -> None:
    """A line without an `id` is always added, even if the order has an identical one."""
    for kind, names in WRITABLE.items():
        for posted in params.records(kind):
            removed = posted.get("quantity") == 0 or any(
                posted.get(name, "") is None for name in ("product_id", "method_id", "name")
            )
            if posted.get("id") or removed:
                line = _existing(order[kind], posted.get("id"))
            else:
                line = {"id": shop.next_id("item"), "meta_data": [], **NEW[kind](shop, posted)}
                order[kind].append(line)
            if removed:
                order[kind].remove(line)
                continue
            if posted.get("id") and posted.get("variation_id"):
                line.update(_new_item(shop, {"quantity": line["quantity"], **posted}))
            for name in posted.keys() & names:
                line[name] = parse_amount(posted[name]) if name in AMOUNTS else posted[name]
            _check_line(shop, kind, line, posted)
            write_meta(shop, line, Params(posted), "item_meta")


def _check_line(shop: Shop, kind: str, line: Record, posted: Record) -> None:
    # "0" is the class of an untaxed line.
    if line.get("tax_class", "") not in ("0", *taxes.classes_of(shop)):
        owner = "product" if kind == "line_items" else "fee"
        raise ApiError(400, f"order_item_{owner}_invalid_tax_class", "Invalid tax class")
    # A total raises a lower subtotal, but a subtotal that was sent is written after it.
    if kind == "line_items" and "subtotal" not in posted:
        line["subtotal"] = max(line["subtotal"], line["total"], key=Decimal)


def _existing(lines: list[Record], line_id: Any) -> Record:
    for line in lines:
        if line["id"] == line_id:
            return line
    message = "Order item ID provided is not associated with order."
    raise ApiError(400, "woocommerce_rest_invalid_item_id", message)


def _new_item(shop: Shop, posted: Record) -> Record:
    """An unknown product makes a line without a name or a price. `sku` wins over an id."""
    strict, product = shop.options["rejects_unknown_products"], None
    is_custom = False
    if posted.get("sku"):
        product = products.find_by_sku(shop, posted["sku"])
    elif product_id := posted.get("variation_id") or posted.get("product_id"):
        product = shop.get("products", product_id)
    elif not (is_custom := bool(strict and posted.get("name") and "total" in posted)):
        message = "Product ID or SKU is required."
        raise ApiError(400, "woocommerce_rest_required_product_reference", message)
    if strict and product is None and not is_custom:
        raise ApiError(400, "woocommerce_rest_invalid_product_id", "Invalid product ID.")
    item = {"name": "", "product_id": 0, "variation_id": 0, "quantity": 1, "tax_class": ""}
    item["meta_data"] = []
    if product is None:
        return item | {"subtotal": "0", "total": "0"}
    amount = taxes.net_price(shop, product, products.price(product) * posted.get("quantity", 1))
    for name, value in product["attributes"].items() if product["parent_id"] else ():
        key = attributes.meta_key(shop, name)
        set_meta(shop, item, key, attributes.posted_value(shop, name, value), "item_meta")
    return item | {
        "name": product["name"],
        "product_id": product["parent_id"] or product["id"],
        "variation_id": product["id"] if product["parent_id"] else 0,
        "tax_class": product["tax_class"],
        "subtotal": str(amount),
        "total": str(amount),
    }


def _new_shipping(shop: Shop, posted: Record) -> Record:
    if not posted.get("method_id"):
        message = "Shipping method ID is required."
        raise ApiError(400, "woocommerce_rest_invalid_shipping_item", message)
    return {"method_title": "Shipping", "instance_id": "", "total": "0"}


def _new_fee(shop: Shop, posted: Record) -> Record:
    if not posted.get("name"):
        raise ApiError(400, "woocommerce_rest_invalid_fee_item", "Fee name is required.")
    return {"tax_class": "", "tax_status": "taxable", "total": "0"}


NEW: dict[str, Callable[[Shop, Record], Record]] = {
    "line_items": _new_item,
    "shipping_lines": _new_shipping,
    "fee_lines": _new_fee,
}

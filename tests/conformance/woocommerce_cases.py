"""Purchases recorded from WooCommerce 11.0.1, and a simulated shop that is set up like each one's.

A case has the agent's `checkout`, the result of the shop's `own_checkout`, and the recorded
`quote_exchanges` and `order_exchanges`. Products keep their recorded ids.
"""

import json
import os
import re
from decimal import Decimal
from functools import cache
from pathlib import Path

import pytest

# The recording has no `virtual` field. These are the products that its carts did not ship.
VIRTUAL = ("woo-album", "woo-single")
OPTIONS = {
    "currency": "currency",
    "price_num_decimals": "decimals",
    "default_country": "base_location",
    "store_city": "base_city",
    "store_postcode": "base_postcode",
    "calc_taxes": "calc_taxes",
    "prices_include_tax": "prices_include_tax",
    "tax_round_at_subtotal": "round_at_subtotal",
    "tax_display_cart": "tax_display_cart",
    "tax_based_on": "tax_based_on",
    "coming_soon": "coming_soon",
    "allowed_countries": "allowed_countries",
    "specific_allowed_countries": "specific_allowed_countries",
    "shipping_cost_requires_address": "shipping_requires_address",
}
CHECKOUT_RULES = (
    "coupon_used_by_registered",
    "no_name_no_email",
    "phone_required",
    "ireland_no_eircode",
)
RENAMED = {
    "class": "tax_class",
    "regular_price": "price",
    "stock_quantity": "stock",
}


@cache
def load(name="recorded_carts.json"):
    path = Path(os.environ.get("SARVEX_SCHEMAS", "")) / "providers" / "woocommerce" / name
    if not path.is_file():
        pytest.exit(
            f"{path} is missing: see docs/contributors/contributing.md#conformance", returncode=2
        )
    return json.loads(path.read_text())


def cases():
    """Return the cases by name."""
    return load()["cases"]


def purchases():
    """Return the cases, and those of the checkout's rules from the recording of orders."""
    return cases() | {name: load("recorded_orders.json")["cases"][name] for name in CHECKOUT_RULES}


def set_up(woo, case, *, all_products=False):
    """Configure an empty shop for a case, or for an entry of the recording's `other`.

    Without `all_products`, it has only the products that the case buys or changes.
    """
    recording, changes = load(), case.get("store_changes", {})
    store = recording["stores"][case.get("store", "us")]
    options = recording["base_options"] | store["options"] | changes.get("options", {})
    for rate in changes.get("tax_rates", store["tax_rates"]):
        flags = {name: bool(rate[name]) for name in ("shipping", "compound") if name in rate}
        woo.add_tax_rate(**_renamed(rate) | flags)
    for zone in changes.get("zones", store["zones"]):
        for method in zone["methods"]:
            _add_shipping(woo, method, zone["regions"])
    for location in options["pickup_location_pickup_locations"]:
        fields = {name: location[name] for name in ("address", "details")}
        woo.add_pickup_location(location["name"], **fields)
    _add_products(woo, case, all_products)
    for code, coupon in changes.get("coupons", {}).items():
        fields = _renamed(coupon)
        fields["minimum_amount"] = str(fields.get("minimum_amount", 0))
        fields["used_by"] = _add_coupon_users(woo, case)
        woo.add_coupon(code, str(fields.pop("amount")), **fields)
    _configure(woo, options)


def _add_coupon_users(woo, case):
    """Add the accounts that the case looked up, and return their ids."""
    return [
        str(woo.add_customer(account["email"]))
        for read in case.get("useful_reads", ())
        if read["request"]["path"].endswith("/customers")
        for account in read["response"]["body"]
    ]


def _renamed(fields):
    return {RENAMED.get(name, name): value for name, value in fields.items()}


def _configure(woo, options):
    values = {name: options[f"woocommerce_{option}"] for option, name in OPTIONS.items()}
    values |= {name: value == "yes" for name, value in values.items() if value in ("yes", "no")}
    values["checkout_phone_field"] = options.get("woocommerce_checkout_phone_field", "optional")
    values["decimals"] = int(values["decimals"])
    woo.configure(**values, pretty_permalinks=options.get("permalink_structure") != "")


def _add_shipping(woo, method, regions):
    formula = re.fullmatch(r"([\d.]*)(?: \+ ([\d.]+) \* \[qty\])?", method.get("cost", ""))
    woo.add_shipping(
        method["title"],
        formula[1] or "0",
        cost_per_item=formula[2] or "0",
        method=method["method"],
        regions=regions,
        taxable=method.get("tax_status") != "none",
        min_amount=str(method["min_amount"]) if method.get("requires") == "min_amount" else "0",
        requires_coupon=method.get("requires") == "coupon",
    )


@cache
def _catalogue():
    """Return the recorded products and variations in the order of their ids."""
    exchanges = load()["other"]["product_list"]["exchanges"]
    records = [record for exchange in exchanges[1:] for record in exchange["response"]["body"]]
    return sorted(records, key=lambda record: record["id"])


@cache
def _regular_prices():
    """Only the recorded carts show which products are on sale."""
    prices = {}
    for case in cases().values():
        last = case["quote_exchanges"][-1]["response"]["body"]
        for item in last["responses"][-1]["body"]["items"] if "responses" in last else ():
            if item["prices"]["regular_price"] != item["prices"]["price"]:
                prices[item["sku"]] = str(Decimal(item["prices"]["regular_price"]) / 100)
    return prices


def _add_products(woo, case, all_products):
    changes = case.get("store_changes", {}).get("products", {})
    skus = {*changes, *(item["sku"] for item in case.get("checkout", {}).get("line_items", ()))}
    parents = {record["parent_id"] for record in _catalogue() if record["sku"] in skus}
    records = [
        record
        for record in _catalogue()
        if all_products or record["sku"] in skus or record["id"] in parents
    ]
    if parents or all_products:
        for attribute in _catalogue()[0]["attributes"]:
            terms = {value: value.lower() for value in attribute["options"]}
            woo.add_attribute(attribute["name"], terms)
    for record in records:
        fields = _product_fields(record) | _renamed(changes.get(record["sku"], {}))
        fields.pop("manage_stock", None)
        woo.add_product(**fields)


def _product_fields(record):
    sku, attributes = record["sku"], record["attributes"]
    fields = {"post_id": record["id"], "sku": sku, "price": record["price"]}
    if sku in _regular_prices():
        fields |= {"price": _regular_prices()[sku], "sale_price": record["price"]}
    if record["parent_id"]:
        values = {entry["name"]: entry["option"] for entry in attributes}
        return fields | {"parent": record["parent_id"], "attributes": values}
    return fields | {
        **{name: record[name] for name in ("name", "type", "catalog_visibility")},
        **dict.fromkeys(("virtual", "downloadable"), sku in VIRTUAL),
        "attributes": {a["name"]: a["options"][0] for a in attributes if not a["variation"]},
        "options": {a["name"]: a["options"] for a in attributes if a["variation"]},
    }

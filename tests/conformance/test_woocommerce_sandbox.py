"""The simulated WooCommerce against exchanges recorded from WooCommerce 11.0.1."""

import json
import os
import re
from datetime import UTC, datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
import requests

RECORDED_URL = "http://127.0.0.1:18610"
WEBHOOKS = {"webhook_ping", "webhook_order_updated"}
TYPES = {
    "integer": int,
    "string": str,
    "date-time": str,
    "boolean": bool,
    "array": list,
    "object": dict,
}


def load(name):
    path = Path(os.environ.get("SARVEX_SCHEMAS", "")) / "providers" / "woocommerce" / name
    if not path.is_file():
        pytest.exit(
            f"{path} is missing: see docs/contributors/contributing.md#conformance", returncode=2
        )
    return json.loads(path.read_text())


def comparable(value, url, name=""):
    """Mask what differs between two runs of one shop: its URL, times, keys and meta data ids."""
    if isinstance(value, list):
        return [comparable(item, url, name) for item in value]
    if isinstance(value, dict):
        masked = {"id": type(value["id"])} if name == "meta_data" else {}
        return {key: comparable(item, url, key) for key, item in value.items()} | masked
    if isinstance(value, str):
        value = re.sub(r"wc_order_\w{13}\b", "<key>", value.replace(url, "<shop>"))
        return re.sub(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d$", "<time>", value)
    return type(value), value


class Replay:
    def __init__(self, woo):
        self.woo = woo
        self.exchanges = load("recorded_11.0.1.json")["exchanges"]
        self.compared = set()

    def send(self, name):
        request = self.exchanges[name]["request"]
        if name == "basic_auth_over_http":
            keys = self.woo.credentials()
            auth = (keys["consumer_key"], keys["consumer_secret"])
            return requests.get(self.woo.url + request["path"], auth=auth, timeout=60)
        route = request["path"].removeprefix("/wp-json/")
        return self.woo.request(
            request["method"], route, params=request["query"], json=request["body"]
        )

    def compare(self, name):
        response, recorded = self.send(name), self.exchanges[name]["response"]
        actual = {
            "status": response.status_code,
            "headers": {header: response.headers.get(header) for header in recorded["headers"]},
            "body": response.json(),
        }
        assert comparable(actual, self.woo.url) == comparable(recorded, RECORDED_URL), name
        self.compared.add(name)
        return actual["body"]


def test_reproduces_every_recorded_exchange(woo):
    """The requests that are only sent stand for the unrecorded calls, which used up ids."""
    replay = Replay(woo)
    woo.add_product("MUG-1", "15.00", name="Blue mug", stock=10)

    for name in ("basic_auth_over_http", "product_by_sku", "create_order"):
        replay.compare(name)
    replay.send("create_order")
    for name in ("list_orders", "mark_paid"):
        replay.compare(name)
    replay.send("create_order")
    for name in ("refund_with_default_api_refund", "refund", "refund_too_much"):
        replay.compare(name)
    replay.send("refund")
    replay.compare("list_refunds_after_a_repeat")
    for _ in range(8):
        replay.send("create_order")
    for name in ("create_with_unknown_coupon", "unknown_order", "update_unknown_order"):
        replay.compare(name)

    assert replay.compared == replay.exchanges.keys() - WEBHOOKS


def test_gives_times_in_the_recorded_zone_and_in_utc(woo):
    replay = Replay(woo)
    recorded = replay.exchanges["create_order"]["response"]["body"]

    for order in (recorded, replay.send("create_order").json()):
        local = datetime.fromisoformat(order["date_created"])
        utc = datetime.fromisoformat(order["date_created_gmt"]).replace(tzinfo=UTC)
        assert utc.astimezone(ZoneInfo("America/New_York")).replace(tzinfo=None) == local


@pytest.fixture
def documents(woo):
    """Return an order with every kind of line, and its refund."""
    woo.add_tax_rate("10")
    woo.add_coupon("save", "10")
    meta = [{"key": "note", "value": "text"}]
    order = woo.create_order(
        line_items=[{"product_id": woo.add_product("MUG-1", "15.00"), "quantity": 2}],
        shipping_lines=[{"method_id": "flat_rate", "total": "5.00"}],
        fee_lines=[{"name": "Gift wrap", "total": "2.00"}],
        coupon_lines=[{"code": "save"}],
        meta_data=meta,
        status="completed",
    )
    refund = woo.refund(order["id"], "1.00")
    return woo.request("GET", f"wc/v3/orders/{order['id']}").json(), refund


def test_returns_every_documented_field_with_its_type(documents):
    order, refund = documents
    fields = load("fields_v3.json")
    sections = {
        "Order properties": order,
        "Order - Billing properties": order["billing"],
        "Order - Shipping properties": order["shipping"],
        "Order - Meta data properties": order["meta_data"][0],
        "Order - Line items properties": order["line_items"][0],
        "Order - Tax lines properties": order["tax_lines"][0],
        "Order - Shipping lines properties": order["shipping_lines"][0],
        "Order - Fee lines properties": order["fee_lines"][0],
        "Order - Coupon lines properties": order["coupon_lines"][0],
        "Order - Refunds properties": order["refunds"][0],
        "Order refund properties": refund,
        "Order refund - Meta data properties": refund["meta_data"][0],
    }

    differences = {
        (name, type(document.get(name)))
        for section, document in sections.items()
        for name, field in (fields["orders"] | fields["order_refunds"])[section].items()
        if not field.get("write_only") and type(document.get(name)) is not TYPES[field["type"]]
    }

    # The documentation calls these two strings. WooCommerce sends numbers.
    assert differences == {("price", float), ("rate_id", int)}

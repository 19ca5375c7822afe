"""Measure the time from a completion's response until the order is paid in the store."""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from typing import Any

import urllib3
import uuid6

from orders.sandbox.client import SandboxControl
from orders.sandbox.request_log import MAX_LOGGED_REQUESTS
from orders.sandbox.woocommerce_client import ShopControl
from sarvex.dev.bench.goods import BUYER, LINE_ITEMS, PAYMENT, Workloads
from sarvex.dev.bench.load import quantile
from sarvex.dev.bench.outbox import Lag, background
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack, wait_until
from sarvex.dev.console import print_status
from sarvex.dev.errors import DevError

RATE = 10  # purchases a second at the healthy store
BUYERS = 16
ADDRESS = {
    "name": "A Buyer",
    "line1": "1 Market St",
    "city": "San Francisco",
    "state": "CA",
    "postal_code": "94105",
    "country": "US",
}
CART = {"line_items": [{"sku": "TEE-M", "quantity": 2}], "shipping_address": ADDRESS}
# A store that hangs cannot price a cart.
PRICED_CART = {"currency": "usd", "line_items": LINE_ITEMS}
UNSYNCED = "SELECT count(*) FROM orders_storeorder WHERE order_id = ANY(%s) AND state <> 'synced'"


@dataclass(frozen=True)
class StoreLags:
    alone: Lag
    with_hung_store: Lag


class Merchant:
    """A merchant with a simulated WooCommerce that charges tax and shipping."""

    def __init__(self, stack: Stack, web: Server, sandbox: Server, name: str) -> None:
        self.store = SandboxControl(sandbox.url).woocommerce(name)
        self.store.add_product("TEE-M", "15.00", name="Black tee", stock=1_000_000)
        self.store.add_tax_rate("8.25", country="US", state="CA", shipping=True)
        self.store.add_shipping("Standard", "5.00", regions=["US"])
        keys = stack.call("shops.with_store", sandbox.url, name)
        self._products = f"/merchants/{name}/products"
        self._authorization = f"Bearer {keys['merchant']}"
        self._http = urllib3.HTTPConnectionPool("127.0.0.1", web.port, maxsize=BUYERS, timeout=60)

    def search(self, query: str) -> Any:
        return self._call("GET", self._products, fields={"q": query})["data"]

    def buy(self, cart: dict[str, Any]) -> tuple[str, float]:
        """Return the new order's id, and when the response arrived."""
        checkout = self._post("/checkout", {"buyer": BUYER, **cart})
        return self._post(f"/checkout/{checkout['id']}/complete", PAYMENT)["order_id"], time.time()

    def _post(self, path: str, body: dict[str, Any]) -> Any:
        return self._call("POST", path, json=body)

    def _call(self, method: str, path: str, **content: Any) -> Any:
        headers = {"Authorization": self._authorization, "Idempotency-Key": uuid6.uuid7().hex}
        response = self._http.request(method, path, headers=headers, retries=False, **content)
        if response.status not in (200, 201):
            raise DevError(f"{method} {path} returned {response.status}: {response.data.decode()}")
        return response.json()


def measure(stack: Stack, goods: Workloads, web: Server, sandbox: Server, size: Size) -> StoreLags:
    """Buy at a steady rate, then again while another merchant's orders wait for a hanging store."""
    healthy, hanging = (Merchant(stack, web, sandbox, name) for name in ("healthy", "hanging"))
    with background(stack):
        _buy(goods, healthy, size.warm_up)
        alone = _lag(goods, healthy, size)
        hanging.store.fault("hang", times=None)
        with ThreadPoolExecutor(BUYERS) as buyers:
            list(buyers.map(hanging.buy, [PRICED_CART] * size.stuck_orders))
        with_hung_store = _lag(goods, healthy, size)
    return StoreLags(alone, with_hung_store)


def _lag(goods: Workloads, merchant: Merchant, size: Size) -> Lag:
    goods.vacuum()
    responded_at, rate = _buy(goods, merchant, size.paced * size.rounds)
    paid_at = _paid_at(merchant.store)
    if missing := responded_at.keys() - paid_at.keys():
        raise DevError(f"the store's log shows no payment of {len(missing)} orders")
    lags = sorted(paid_at[order_id] - at for order_id, at in responded_at.items())
    lag = Lag(len(lags), quantile(lags, 0.5), quantile(lags, 0.99), rate)
    print_status(f"store lag at {rate:.1f}/s: p50 {lag.p50:.3f} s, p99 {lag.p99:.3f} s")
    return lag


def _buy(goods: Workloads, merchant: Merchant, seconds: float) -> tuple[dict[str, float], float]:
    """Return each order's response time and the rate reached, once the store has the orders."""
    started, purchases = time.monotonic(), []
    with ThreadPoolExecutor(BUYERS) as buyers:
        for number in range(1, int(RATE * seconds) + 1):
            purchases.append(buyers.submit(merchant.buy, CART))
            time.sleep(max(started + number / RATE - time.monotonic(), 0))
    rate = len(purchases) / (time.monotonic() - started)
    responded_at = dict(purchase.result() for purchase in purchases)
    unsynced = partial(goods.database.execute, UNSYNCED, [list(responded_at)])
    error = "the orders do not reach the store"
    wait_until(lambda: unsynced().fetchone() == (0,), error, interval=0.25)
    return responded_at, rate


def _paid_at(store: ShopControl) -> dict[str, float]:
    """Read from the store's own request log when each order became paid."""
    times: dict[str, float] = {}
    for request in store.requests(method="PUT", status=200, limit=MAX_LOGGED_REQUESTS):
        order = json.loads(request["response"])
        meta = {entry["key"]: entry["value"] for entry in order["meta_data"]}
        if order["date_paid_gmt"]:
            times.setdefault(meta["_sarvex_order"], request["at"])
    return times

"""Measure how many of a slow shop's round trips a search, a cart and a completion wait for."""

from __future__ import annotations

import time
from dataclasses import dataclass
from statistics import median
from typing import Any
from uuid import uuid4

import urllib3

from orders.sandbox.client import SandboxControl
from sarvex.dev.bench.goods import PAYMENT, Workloads
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.errors import DevError

DELAY_MS = 1000
MERCHANT = "slow"
ADDRESS = {
    "name": "A Buyer",
    "line1": "1 Market St",
    "city": "San Francisco",
    "state": "CA",
    "postal_code": "94105",
    "country": "US",
}
CONNECT_STORE = """
from django.utils import timezone
from orders.stores.connect import set_store
common = dict(merchant_id={merchant!r}, actor="system:bench", now=timezone.now())
set_store(kind="woocommerce", options={options!r}, **common)
"""


@dataclass(frozen=True)
class Purchase:
    """The median time of the three steps together, with and without the shop's delay."""

    delayed_ms: float
    prompt_ms: float


class Merchant:
    """A merchant with a simulated WooCommerce that charges tax and shipping."""

    def __init__(self, stack: Stack, web: Server, sandbox: Server) -> None:
        self.store = SandboxControl(sandbox.url).woocommerce(MERCHANT)
        self.store.add_tax_rate("8.25", country="US", state="CA", shipping=True)
        self.store.add_shipping("Standard", "5.00", regions=["US"])
        self._authorization = Workloads(stack, MERCHANT).merchant_authorization
        code = CONNECT_STORE.format(merchant=MERCHANT, options=self.store.credentials())
        stack.manage("shell", "-c", code)
        self._http = urllib3.HTTPConnectionPool("127.0.0.1", web.port, timeout=60)

    def call(self, method: str, path: str, **content: Any) -> Any:
        headers = {"Authorization": self._authorization, "Idempotency-Key": uuid4().hex}
        response = self._http.request(method, path, headers=headers, retries=False, **content)
        if response.status not in (200, 201):
            raise DevError(f"{method} {path} returned {response.status}: {response.data.decode()}")
        return response.json()


def measure(stack: Stack, web: Server, sandbox: Server, size: Size) -> Purchase:
    merchant = Merchant(stack, web, sandbox)
    _buy(merchant, "first")
    prompt = [_buy(merchant, f"prompt{number}") for number in range(size.target_rounds)]
    merchant.store.fault("delay", ms=DELAY_MS, times=None)
    delayed = [_buy(merchant, f"delayed{number}") for number in range(size.target_rounds)]
    merchant.store.up()
    return Purchase(median(delayed), median(prompt))


def _buy(merchant: Merchant, name: str) -> float:
    """Return the milliseconds in which a new buyer finds and buys a new product."""
    merchant.store.add_product(name, "15.00", name=f"{name} mug", stock=10, categories=["Mugs"])
    buyer = {"name": f"Buyer {name}", "email": f"{name}@example.com"}
    started = time.monotonic()
    found = merchant.call("GET", f"/merchants/{MERCHANT}/products", fields={"q": f"{name} mug"})
    items = [{"sku": found["data"][0]["sku"], "quantity": 2}]
    cart = {"line_items": items, "shipping_address": ADDRESS, "buyer": buyer}
    checkout = merchant.call("POST", "/checkout", json=cart)
    merchant.call("POST", f"/checkout/{checkout['id']}/complete", json=PAYMENT)
    return (time.monotonic() - started) * 1000

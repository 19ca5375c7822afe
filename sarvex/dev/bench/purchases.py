"""Whole purchases, each created and then completed, as an agent and as a merchant make them."""

from __future__ import annotations

import json
import random
import re
import secrets
from abc import ABC, abstractmethod
from math import ceil
from typing import Any
from uuid import uuid4

from sarvex.dev.bench.goods import AMOUNT, LINE_ITEMS, MANDATE_LIMITS, PAYMENT
from sarvex.dev.bench.installation import Installation
from sarvex.dev.bench.load import Result, post, run_load
from sarvex.dev.demos.assistant import MCP_VERSION, tool_call
from sarvex.dev.errors import DevError

AGENT = "shopper"
SKU, QUANTITY, PRICE, SHIPPING, STOCK = "TEE-M", 2, 1500, 500, 1_000_000
ADDRESS = {
    "line1": "1 Mill Lane",
    "city": "Portland",
    "state": "OR",
    "postal_code": "97204",
    "country": "US",
}
CHECKOUT_ID = re.compile(rb'"(cs_[0-9a-f]{32})"')
ORDERS = "SELECT count(*) FROM orders_order WHERE merchant_id = %s AND buyer ->> 'email' LIKE %s"
COUNTED = """
SELECT (SELECT stock FROM orders_product WHERE merchant_id = %s AND sku = %s),
       (SELECT coalesce(sum(spent), 0)::bigint FROM orders_reservation WHERE mandate_id = %s)
"""


class Purchases(ABC):
    """One kind of purchase at one installation. Every purchase has another buyer.

    Buyers wait as people do: after each new checkout, a random one of the open checkouts is paid.
    """

    domain: str  # of the buyers' email addresses

    def __init__(self, installation: Installation) -> None:
        self.installation, self.goods = installation, installation.goods
        self.sent = 0
        self._open: list[str] = []
        self._random = random.Random(0)  # noqa: S311 (not for a secret)

    def open_checkouts(self, count: int) -> None:
        """Create the checkouts of the buyers who wait at any one time."""
        requests = (self._next() for _ in range(count))
        run_load(self.installation.web.port, requests, then=self._keep_created)

    def buy(self, count: int) -> Result:
        """Buy as fast as the server responds. Latencies are those of the completions."""
        requests = (self._next() for _ in range(count))
        return run_load(self.installation.web.port, requests, then=self._complete_another)

    def buy_at(self, rate: float, *, seconds: float) -> Result:
        """Start `rate` purchases a second, with connections for two seconds of them."""
        return run_load(
            self.installation.web.port,
            iter(self._next, None),
            then=self._complete_another,
            connections=ceil(2 * rate),
            seconds=seconds,
            rate=rate,
        )

    def warm_up(self, count: int) -> None:
        """Buy, and wait for the background work. Raises `DevError` if a purchase fails."""
        self.buy(count)
        self.installation.drain()
        if failures := self.failures():
            logs = self.installation.stack.logs
            raise DevError(f"{failures} of {self.sent} purchases failed: see {logs}")

    def failures(self) -> int:
        """Count the purchases so far that are not recorded once. MCP's errors have status 200."""
        return max(abs(self.sent - count) for count in self._recorded())

    def _recorded(self) -> list[int]:
        """Return the number of purchases according to each kind of record, and the receipts."""
        values = [self.goods.merchant, f"%@{self.domain}"]
        [(orders,)] = self.goods.database.execute(ORDERS, values).fetchall()
        return [orders, self.installation.inbox.by_domain[self.domain]]

    def _next(self) -> bytes:
        name = secrets.token_hex(6)
        return self._create({"email": f"{name}@{self.domain}", "name": f"Buyer {name}"})

    def _keep_created(self, response: bytes) -> None:
        if found := CHECKOUT_ID.search(response):
            self._open.append(found[1].decode())

    def _complete_another(self, response: bytes) -> bytes | None:
        """A failed creation completes nothing, so it counts among the `failures`."""
        self.sent += 1
        if not CHECKOUT_ID.search(response):
            return None
        self._keep_created(response)
        return self._complete(self._open.pop(self._random.randrange(len(self._open))))

    @abstractmethod
    def _create(self, buyer: dict[str, str]) -> bytes: ...

    @abstractmethod
    def _complete(self, checkout_id: str) -> bytes: ...


class MerchantPurchases(Purchases):
    """The merchant prices the checkout, and an agent completes it over REST without a mandate."""

    domain = "example.com"

    def _create(self, buyer: dict[str, str]) -> bytes:
        body = {"currency": "usd", "line_items": LINE_ITEMS, "shipping_amount": SHIPPING}
        return _rest("/checkout", {**body, "buyer": buyer}, self.goods.merchant_authorization)

    def _complete(self, checkout_id: str) -> bytes:
        return _rest(f"/checkout/{checkout_id}/complete", PAYMENT, self.goods.authorization)


class AgentPurchases(Purchases):
    """A catalogue cart with tracked stock and shipping, bought over MCP under a mandate."""

    domain = "example.org"

    def __init__(self, installation: Installation) -> None:
        super().__init__(installation)
        goods, web = self.goods, installation.web
        printed = installation.stack.manage(
            *("create_api_key", goods.merchant, "--role=agent", f"--name={AGENT}"),
            *("--require-mandate", "--json"),
        )
        self._headers = {"Authorization": f"Bearer {json.loads(printed)['api_key']}", **MCP_VERSION}
        product = {"sku": SKU, "name": "Black tee", "unit_amount": PRICE, "stock": STOCK}
        goods.create(web, "products", product)
        goods.create(web, "shipping-options", {"name": "Standard", "amount": SHIPPING})
        terms = {"agent": AGENT, "currency": "usd", **MANDATE_LIMITS}
        self._mandate = goods.create(web, "mandates", terms)["id"]

    def _recorded(self) -> list[int]:
        values = [self.goods.merchant, SKU, self._mandate]
        [(stock, spent)] = self.goods.database.execute(COUNTED, values).fetchall()
        return [*super()._recorded(), (STOCK - stock) // QUANTITY, spent // AMOUNT]

    def _create(self, buyer: dict[str, str]) -> bytes:
        return self._call(
            "create_checkout",
            line_items=[{"sku": SKU, "quantity": QUANTITY}],
            buyer=buyer,
            shipping_address=ADDRESS,
        )

    def _complete(self, checkout_id: str) -> bytes:
        return self._call(
            "complete_checkout",
            checkout_id=checkout_id,
            expected_amount_total=AMOUNT,
            mandate=self._mandate,
            **PAYMENT,
        )

    def _call(self, tool: str, **arguments: Any) -> bytes:
        body = tool_call(tool, **arguments, idempotency_key=str(uuid4()))
        return post("/mcp", body, self._headers)


def _rest(path: str, body: dict[str, Any], authorization: str) -> bytes:
    headers = {"Authorization": authorization, "Idempotency-Key": str(uuid4())}
    return post(path, json.dumps(body).encode(), headers)

"""The clients of a failover run: buyers that retry, an event poller and a webhook receiver."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count, cycle
from threading import Event, Thread
from typing import Any

from tests.failover import carts
from tests.failover.client import Response, request
from tests.failover.nodes import MERCHANT
from tests.failover.records import Counts, Document, Purchase
from tests.failover.rig import HOST, TIMEOUT

CLIENT_TIMEOUT = 10.0  # seconds; then the client retries on the other node
RETRY_DELAY = 0.5
CARD = "pm_card_visa"
ASYNC_EVERY = 10  # a worker sends these purchases
MERCHANT_PRICED_EVERY = 5  # the others are carts, which MCP cannot queue


class Traffic:
    def __init__(self, ports: Sequence[int], keys: dict[str, str], *, buyers: int) -> None:
        self._ports, self._keys = list(ports), keys
        self._amounts = count(1000)
        self._buyers = ThreadPoolExecutor(buyers)
        self._stopped = Event()
        self.purchases: list[Purchase] = []
        self.polled_events: list[Document] = []
        self.server_errors: list[str] = []
        self.queued = 0
        self._mandate = ""

    def stop(self) -> None:
        self._stopped.set()
        self._buyers.shutdown(wait=False, cancel_futures=True)

    @property
    def ended(self) -> int:
        return sum(purchase.ended_at is not None for purchase in self.purchases)

    def queue(self, purchases: int, *, pause: float) -> None:
        """Have the buyers make more purchases, starting on alternate nodes."""

        def buy(ports: list[int]) -> None:
            purchase = self._new_purchase(CARD)
            purchase.is_cart = purchase.amount % MERCHANT_PRICED_EVERY != 0
            purchase.is_async = purchase.amount % ASYNC_EVERY == 0
            self._buy(purchase, ports)
            self._stopped.wait(pause)

        self.queued += purchases
        for number in range(purchases):
            self._buyers.submit(buy, self._ports[:: 1 if number % 2 else -1])

    def buy_now(self, ports: Sequence[int], token: str = CARD, *, is_cart: bool = True) -> Purchase:
        """Start an additional purchase that tries these nodes in turn."""
        self.queued += 1
        purchase = self._new_purchase(token)
        purchase.is_cart = is_cart
        _in_background(lambda: self._buy(purchase, ports))
        return purchase

    def replay_all(self) -> None:
        def replay(purchase: Purchase) -> None:
            ports = self._ports[:: 1 if purchase.amount % 2 else -1]
            purchase.replay = self._complete(purchase, ports).body

        acknowledged = [purchase for purchase in self.purchases if purchase.response]
        list(self._buyers.map(replay, acknowledged))

    def start_polling(self) -> None:
        def poll() -> None:
            for port in cycle(self._ports):
                self.polled_events += self._events_after(self.polled_events, port) or []
                if self._stopped.wait(0.25):
                    return

        _in_background(poll)

    def read_events(self) -> list[Document]:
        events: list[Document] = []
        while page := self._merchant_call(_events_path(events)).json()["data"]:
            events += page
        return events

    def read_orders(self) -> list[Document]:
        orders, query = [], "limit=100"
        while True:
            page = self._merchant_call(f"/merchants/{MERCHANT}/orders?{query}").json()
            orders += page["data"]
            if page["next_cursor"] is None:
                return orders
            query = f"limit=100&cursor={page['next_cursor']}"

    def add_endpoint(self, url: str) -> None:
        self._add("webhook-endpoints", {"url": url})

    def prepare_carts(self) -> None:
        added = {name: self._add(name, body) for name, body in carts.SETUP.items()}
        self._mandate = added["mandates"]["id"]

    def read_counts(self) -> Counts:
        product, listed, mandate = (
            self._merchant_call(f"/merchants/{MERCHANT}/{path}").json()
            for path in (f"products/{carts.SKU}", "products", f"mandates/{self._mandate}")
        )
        return Counts(
            product["stock"], listed["data"][0]["stock"], mandate["spent"], mandate["held"]
        )

    def _add(self, collection: str, body: Document) -> Document:
        response = self._merchant_call(f"/merchants/{MERCHANT}/{collection}", body, key=collection)
        assert response.status == 201, response
        return response.json()

    def _events_after(self, events: list[Document], port: int) -> list[Document] | None:
        response = request(port, _events_path(events), headers=self._headers("merchant"))
        return response.json()["data"] if response.status == 200 else None

    def _new_purchase(self, token: str) -> Purchase:
        purchase = Purchase(amount=next(self._amounts), started_at=time.monotonic(), token=token)
        self.purchases.append(purchase)
        return purchase

    def _buy(self, purchase: Purchase, ports: Sequence[int]) -> None:
        response = self._create(purchase, ports)
        if purchase.checkout_id:
            response = self._complete(purchase, ports)
        is_paid = response.tool_result().get("status") == "completed"
        if is_paid or (response.status == 200 and not purchase.is_cart):
            purchase.response = response.body
        else:
            purchase.error = str(response)
        purchase.ended_at = time.monotonic()

    def _create(self, purchase: Purchase, ports: Sequence[int]) -> Response:
        if purchase.is_cart:
            response = self._call_tool(carts.creation(purchase), purchase, ports)
            purchase.checkout_id = response.tool_result().get("checkout_id", "")
            return response
        item = {"sku": "TEE", "name": "Tee", "quantity": 1, "unit_amount": purchase.amount}
        basket = {"currency": "usd", "line_items": [item]}
        headers = self._headers("merchant", f"checkout-{purchase.amount}")
        response = self._until_final(ports, "/checkout", basket, headers, purchase)
        if response.status == 201:
            purchase.checkout_id = response.json()["id"]
        return response

    def _call_tool(self, call: Document, purchase: Purchase, ports: Sequence[int]) -> Response:
        headers = self._headers("agent") | {"MCP-Protocol-Version": "2025-11-25"}
        return self._until_final(ports, "/mcp", call, headers, purchase)

    def _complete(self, purchase: Purchase, ports: Sequence[int]) -> Response:
        if purchase.is_cart:
            return self._call_tool(carts.completion(purchase, self._mandate), purchase, ports)
        path = f"/checkout/{purchase.checkout_id}/complete"
        body = {"payment": {"handler": "stripe", "token": purchase.token}}
        headers = self._headers("agent", f"purchase-{purchase.amount}")
        if purchase.is_async:
            headers["Prefer"] = "respond-async"
        return self._until_final(ports, path, body, headers, purchase)

    def _merchant_call(self, path: str, body: object = None, *, key: str = "") -> Response:
        return self._until_final(self._ports, path, body, self._headers("merchant", key))

    def _until_final(
        self,
        ports: Sequence[int],
        path: str,
        body: object,
        headers: dict[str, str],
        purchase: Purchase | None = None,
    ) -> Response:
        """Repeat an identical request on each node in turn, for as long as the API advises it."""
        deadline, turns = time.monotonic() + TIMEOUT, cycle(ports)
        while True:
            response = request(next(turns), path, body, headers=headers, timeout=CLIENT_TIMEOUT)
            error = response.tool_result().get("error", {})
            if response.status == 500 or error.get("code") == "internal_error":
                self.server_errors.append(f"{path}: {response}")
            if _is_final(response) or time.monotonic() > deadline:
                return response
            if self._stopped.wait(RETRY_DELAY):
                return response
            if purchase:
                purchase.retries += 1

    def _headers(self, role: str, key: str = "") -> dict[str, str]:
        authorization = {"Authorization": f"Bearer {self._keys[role]}"}
        return {**authorization, "Idempotency-Key": key} if key else authorization


def _is_final(response: Response) -> bool:
    if response.status in {0, 202, 500}:
        return False
    if result := response.tool_result():
        return result.get("status") != "pending" and not result.get("error", {}).get("retryable")
    if "jsonrpc" in response.json():
        return response.status != 503
    return response.status < 400 or not response.json().get("retryable")


def _events_path(events: list[Document]) -> str:
    cursor = events[-1]["data"]["sequence"] if events else 0
    return f"/merchants/{MERCHANT}/events?limit=100&after={cursor}"


def _in_background(work: Callable[[], object]) -> None:
    Thread(target=work, daemon=True).start()


@contextmanager
def webhook_receiver(port: int) -> Iterator[list[Document]]:
    """Accept webhooks until the block ends, and yield the growing list of their events."""
    received: list[Document] = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            received.append({**event, "id": self.headers["webhook-id"]})
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_: Any) -> None:
            pass

    class Server(ThreadingHTTPServer):
        request_queue_size = 64

    with Server((HOST, port), Handler) as server:
        _in_background(server.serve_forever)
        try:
            yield received
        finally:
            server.shutdown()

"""The example HTTP store on loopback, with faults.

Import the fixture where it is needed:
`from tests.support.shops.http_store import http_store  # noqa: F401`.
"""

from __future__ import annotations

import json
import threading
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass

import pytest
from django.utils import timezone

from orders.models import Merchant, Store
from orders.models.webhooks import new_webhook_secret
from orders.stores.connect import set_store
from orders.stores.http import example_store
from orders.stores.http.connector import HttpStore
from tests.support.shops.stores import stop_calling


@dataclass
class Fault:
    action: str
    times: float
    runs: bool  # whether the store executes the request
    response: object = None  # None closes the connection; else (status, body) -> (status, body)


class FaultyHandler(example_store.Handler):
    fault = None

    def run(self, request):
        self.fault = self.server.store.receive(request, self.headers)
        if self.fault and not self.fault.runs:
            self.respond(0, None)
        else:
            super().run(request)

    def respond(self, status, body):
        if self.fault:
            if self.fault.response is None:
                return
            status, body = self.fault.response(status, body)
        content = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        if content:  # otherwise the client may have closed the connection already
            self.wfile.write(content)

    def log_message(self, *args):
        pass


class ExampleStore:
    """Sells MUG (1200, unlimited), POSTER (900, 3 left) and TEE-M (2500, 100 left) in USD.

    It ships within the US (standard 500, express 1500), adds 8% tax and accepts WELCOME10.
    A fault's `action` is a prefix, so "" matches every request.
    """

    def __init__(self, database):
        self.secret, self.database = new_webhook_secret(), str(database)
        self.server = example_store.Server(
            port=0, database=self.database, secret=self.secret, handler=FaultyHandler
        )
        self.server.store = self
        self.url = f"http://127.0.0.1:{self.server.server_port}/sarvex"
        self.options = {"url": self.url, "secret": self.secret}
        self.requests, self.headers, self.faults = [], [], []
        self._lock = threading.Lock()

    def connect(self, shop):
        """Make this the shop's store, and return the `Store` row."""
        set_store(
            merchant_id=shop.id,
            kind="http",
            options=self.options,
            actor="system:test",
            now=timezone.now(),
            check=False,
        )
        return Merchant.objects.get(id=shop.id).store

    def connector(self):
        return HttpStore(merchant_id="acme", url=self.url, secrets={"secret": self.secret})

    def drop(self, action, *, after, times=1):
        """Close the connection without a response, before or after executing the request."""
        self.faults.append(Fault(action, times, runs=after))

    def reply(self, action, status, body=b"", *, times=1):
        """Send this response (bytes or JSON) without executing the request."""
        self.faults.append(Fault(action, times, False, lambda *_: (status, body)))

    def reject(self, action, message="Not today.", *, times=1):
        self.reply(action, 422, {"error": {"code": "no", "message": message}}, times=times)

    def edit(self, action, change, *, times=1):
        """Execute the request, then call `change(body)`, which may alter the response or wait."""

        def edited(status, body):
            body = deepcopy(body)  # it shares the store's constants with later tests
            change(body)
            return status, body

        self.faults.append(Fault(action, times, True, edited))

    def go_down(self):
        self.reply("", 503, times=float("inf"))

    def recover(self):
        self.faults.clear()

    def receive(self, request, headers):
        with self._lock:
            self.requests.append(request)
            self.headers.append(headers)
            for fault in self.faults:
                if fault.times > 0 and request["action"].startswith(fault.action):
                    fault.times -= 1
                    return fault
        return None

    def received(self, action):
        return [request for request in self.requests if request["action"] == action]

    def sql(self, statement, *parameters):
        with example_store.transaction(self.database) as db:
            return [dict(row) for row in db.execute(statement, parameters)]

    def orders(self):
        """Return every order as the contract describes it, oldest first."""
        with example_store.transaction(self.database) as db:
            rows = db.execute("SELECT * FROM orders ORDER BY id").fetchall()
            return [example_store.describe(db, row) for row in rows]

    def order(self, order_id):
        return next((order for order in self.orders() if order["order_id"] == order_id), None)

    def ship(self, order_id, carrier=None, tracking_number=None):
        number = int(self.order(order_id)["number"])
        with example_store.transaction(self.database) as db:
            example_store.ship_order(db, number, carrier, tracking_number)

    def set_status(self, order_id, status):
        """Act as the store's staff. "deleted" moves the order to the trash."""
        self._change(order_id, "UPDATE orders SET status = ?2 WHERE order_id = ?1", status)

    def set_total(self, order_id, total):
        update = "UPDATE orders SET details = json_set(details, '$.total', ?2) WHERE order_id = ?1"
        self._change(order_id, update, total)

    def refund_by_hand(self, order_id, amount):
        self._change(order_id, "INSERT INTO refunds (order_id, amount) VALUES (?1, ?2)", amount)

    def erase(self, order_id):
        """Delete an order without a trace."""
        for table in ("orders", "refunds"):
            self.sql(f"DELETE FROM {table} WHERE order_id = ?", order_id)  # noqa: S608

    def set_product(self, sku, unit_amount, stock=None):
        self.sql("REPLACE INTO products VALUES (?1, ?1, ?2, ?3)", sku, unit_amount, stock)

    def stock(self, sku):
        return self.sql("SELECT stock FROM products WHERE sku = ?", sku)[0]["stock"]

    def _change(self, order_id, statement, value):
        with example_store.transaction(self.database) as db:
            db.execute(statement, [order_id, value])
            example_store.changed(db, order_id)


@contextmanager
def running_store(database):
    store = ExampleStore(database)
    thread = threading.Thread(target=store.server.serve_forever, args=[0.01])
    thread.start()
    try:
        yield store
    finally:
        store.server.shutdown()
        store.server.server_close()
        thread.join()


@pytest.fixture
def http_store(tmp_path):
    with running_store(tmp_path / "store.sqlite3") as store:
        yield store
    stop_calling(Store.objects.filter(url=store.url))

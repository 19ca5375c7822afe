"""The demo shop of `make run`, which hands out buyer links and prints webhooks.

Run it as `python -m sarvex.dev.shop PORT`. Each start replaces the previous webhook endpoint. For a
real shop, see docs/merchants/webhooks.md.
"""

from __future__ import annotations

import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from standardwebhooks import Webhook, WebhookVerificationError

from sarvex.dev import demo
from sarvex.dev.client import Api, DemoError
from sarvex.dev.console import show
from sarvex.dev.demos.demo_buyers import BUDGET_BUYER, contact_of

PATH = "/demo-shop"
CART = {
    "shipping_address": contact_of(BUDGET_BUYER)["shipping_address"],
    "line_items": [{"sku": "TEE-M", "quantity": 2}, {"sku": "MUG", "quantity": 1}],
}
ENDPOINTS = f"/merchants/{demo.MERCHANT}/webhook-endpoints"


class Shop(BaseHTTPRequestHandler):
    secret = ""
    agent: Api

    def do_GET(self) -> None:
        if self.path.rstrip("/") == demo.BUY_PATH:
            self._open_cart()
        else:
            self._respond(200)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        try:
            event = Webhook(self.secret).verify(body, dict(self.headers.items()))
        except WebhookVerificationError as error:
            show(f"shop: refused a webhook: {error}")
            self._respond(400)
        else:
            show(f"shop: verified {line_of(event)}")
            self._respond(204)

    def _open_cart(self) -> None:
        """Create a cart as the demo agent, and redirect to its buyer's page."""
        try:
            checkout = self.agent.create("/checkout", CART)
        except DemoError as failure:
            self.send_error(502, "The demo cart could not be created", str(failure))
            return
        self.send_response(303)
        self.send_header("Location", checkout["buyer_url"])
        self.end_headers()

    def _respond(self, status: int) -> None:
        self.send_response(status)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        """Suppress the access log."""


def line_of(event: dict[str, Any]) -> str:
    """Summarise an event in one line."""
    subject = event["data"]
    parts = [subject["object"], subject.get("order_id") or subject["id"], subject.get("status", "")]
    return f"{event['type']}, sequence {subject['sequence']}, {' '.join(parts)}".strip()


def register(api: Api, url: str) -> str:
    """Register the webhook endpoint, and return its signing secret. Raises `DemoError`."""
    for endpoint in api.read("GET", ENDPOINTS)["data"]:
        if endpoint["url"].endswith(PATH):
            api.send("DELETE", f"{ENDPOINTS}/{endpoint['id']}")
    secret: str = api.create(ENDPOINTS, {"url": url})["secret"]
    return secret


def main(port: int) -> None:
    demo_state = demo.read(Path(os.environ["SARVEX_HOME"]))
    assert demo_state is not None, "the demo merchant has been seeded"
    api = Api(f"http://127.0.0.1:{os.environ['PORT']}", demo_state.api_keys["merchant"])
    Shop.agent = Api(api.base, demo_state.api_keys["agent"])
    try:
        Shop.secret = register(api, f"http://127.0.0.1:{port}{PATH}")
    except DemoError as failure:
        print(f"shop: receiving no webhooks: {failure}", file=sys.stderr)
    ThreadingHTTPServer(("127.0.0.1", port), Shop).serve_forever()


if __name__ == "__main__":
    main(int(sys.argv[1]))

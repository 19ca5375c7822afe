"""A connected assistant and its buyer's browser, over HTTP, for the demo and the benchmark."""

from __future__ import annotations

import json
import re
import secrets
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode, urlsplit

from orders.sandbox.stripe.browser import CONFIRMATION_TOKENS_PATH
from sarvex.dev.cart_burst import asks_for_retry, result_of
from sarvex.dev.client import Api, ApiResponse, DemoError
from sarvex.dev.demos.demo_buyers import BUDGET_BUYER, contact_of

ADDRESS = contact_of(BUDGET_BUYER)["shipping_address"]
SAVED = {"handler": "saved"}
MCP_VERSION = {"MCP-Protocol-Version": "2025-11-25"}
JSON = {"Content-Type": "application/json"}
FORM = {"Content-Type": "application/x-www-form-urlencoded"}


def tool_call(name: str, **arguments: Any) -> bytes:
    params = {"name": name, "arguments": arguments}
    return json.dumps(
        {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    ).encode()


@dataclass(frozen=True)
class Assistant:
    service_url: str
    merchant: str
    token: str
    email: str
    cookie: str  # the buyer's session

    def call(self, tool: str, **arguments: Any) -> ApiResponse:
        """Call a tool under a new idempotency key, and retry until its result is final."""
        body = tool_call(tool, idempotency_key=secrets.token_hex(16), **arguments)
        return self._send(body, retry_if=asks_for_retry)

    def get_budget(self, sandbox: Api, *, sku: str, limit: str) -> None:
        """The buyer pays for a first cart on its page, and saves the card. Raises `DemoError`."""
        items = [{"sku": sku, "quantity": 1}]
        cart = self.call("create_checkout", line_items=items, shipping_address=ADDRESS)
        if not (link := result_of(cart).get("buyer_url")):
            raise DemoError(f"create_checkout returned {cart}")
        browser, headers = Api(self.service_url, ""), {"Cookie": self.cookie}
        path = browser.send("GET", urlsplit(link).path, headers=headers).location
        page = browser.send("GET", f"{path}?method=stripe", headers=headers).body.decode()
        attempt = {
            "key": secrets.token_hex(16),
            "total": int(_find(r'data-total="(\d+)"', page)),
            "version": int(_find(r'data-version="(\d+)"', page)),
            "form_token": _find(r'id="form-token" value="(.*?)"', page),
            "email": self.email,
            "handler": "stripe",
            "token": _enter_card(sandbox, page),
            "budget": limit,
            "default_address": True,
        }
        body = json.dumps(attempt).encode()
        result = browser.read("POST", f"{path}/attempts", body=body, headers=headers | JSON)
        if result["error"]:
            raise DemoError(f"the buyer's payment failed: {result['error']}")
        # Saving a card always asks the bank for a challenge.
        token = sandbox.read("GET", f"/v1/confirmation_tokens/{attempt['token']}")
        sandbox.create(f"/_sandbox/authenticate/{token['payment_intent']}", {})
        browser.send("GET", f"{urlsplit(result['url']).path}/return")
        # A webhook may still be settling the payment. Until then, a new cart gets no address.
        read = tool_call("get_checkout", checkout_id=result_of(cart)["checkout_id"])
        self._send(read, retry_if=lambda reply: result_of(reply).get("status") == "completing")

    def _send(self, body: bytes, *, retry_if: Callable[[ApiResponse], bool]) -> ApiResponse:
        api, path = Api(self.service_url, self.token), f"/merchants/{self.merchant}/mcp"
        return api.send("POST", path, body, MCP_VERSION | JSON, retry_if=retry_if)


def _enter_card(sandbox: Api, page: str) -> str:
    config = json.loads(_find(r'id="config"[^>]*>(.*?)</script>', page))
    fields = {"key": config["publishableKey"], "behaviour": "succeed"}
    fields["setup_future_usage"] = "off_session"
    fields |= {f"metadata[{name}]": value for name, value in config["metadata"].items()}
    body = urlencode(fields).encode()
    return str(sandbox.read("POST", CONFIRMATION_TOKENS_PATH, body=body, headers=FORM)["id"])


def _find(pattern: str, page: str) -> str:
    if match := re.search(pattern, page):
        return match[1]
    raise DemoError("the buyer's page offers no budget")

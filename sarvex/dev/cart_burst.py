"""An agent's cart under a mandate, completed fifty times at once over REST, MCP, UCP and ACP."""

from __future__ import annotations

import json
import secrets
import time
from collections import Counter
from dataclasses import dataclass
from typing import Any

from orders.currencies import decimal_text, format_amount
from sarvex.dev import demo
from sarvex.dev.burst import BUSY, PAYMENT, REQUESTS, Answer, Api, Row, at_once, new_session

LIMIT = 10_000  # the mandate's, in cents
ITEMS = [{"sku": "TEE-M", "quantity": 2}]
ADDRESS = {
    "line1": "12 Mill Lane",
    "city": "Portland",
    "state": "OR",
    "postal_code": "97204",
    "country": "US",
}
MAX_RETRIES = 30  # one a second
PAID, ALREADY_COMPLETED, NO_RESPONSE = "the order", "checkout_already_completed", "no response"
# The error codes and statuses with which the four protocols ask for a retry.
RETRYABLE = BUSY | {
    NO_RESPONSE,
    "checkout_in_progress",
    "complete_in_progress",
    "idempotency_in_flight",
    "indeterminate",
    "pending",
    "request_in_progress",
}


@dataclass(frozen=True)
class CartResult:
    """Counts from the responses, Sarvex's API and Stripe's simulator."""

    row: Row
    outcomes: Counter[str]  # of each request's last response
    retries: int
    orders: list[dict[str, Any]]
    spent: int  # under the mandate, in cents

    @property
    def is_consistent(self) -> bool:
        """Whether there is at most one charge, and the orders and the mandate agree with it."""
        captured: int = sum(order["amount_captured"] for order in self.orders)
        return self.row.orders == self.row.charges <= 1 and self.spent == captured

    def notes(self) -> list[str]:
        """Return the lines that explain the row."""
        spent = f"{decimal_text(self.spent, 'usd')} of {format_amount(LIMIT, 'usd')}"
        outcomes = ", ".join(
            f"{count} got {outcome}"
            for outcome, count in sorted(self.outcomes.items(), key=lambda item: item[0] != PAID)
        )
        return [
            f"  An agent's cart over REST, MCP, UCP and ACP: mandate spent {spent};",
            f"  {outcomes} (retries while busy: {self.retries}).",
        ]


def buy_cart(merchant: Api, agent: Api, sandbox: Api, *, profile_url: str) -> CartResult:
    """Create a cart and a mandate, and complete the cart. Raises `Failed` if Sarvex refuses one.

    The mandate has room for three such carts, so its limit is not what prevents a second charge.
    """
    base = f"/merchants/{demo.MERCHANT}"
    cart = {"line_items": ITEMS, "buyer": new_session()["buyer"], "shipping_address": ADDRESS}
    checkout = _create(agent, "/checkout", cart)
    terms = {"agent": "default", "currency": "usd", "max_total": LIMIT}
    mandate = _create(merchant, f"{base}/mandates", terms)
    ucp_agent = {"UCP-Agent": f'profile="{profile_url}"'}
    # This makes Sarvex fetch the profile now, so that UCP does not start late.
    agent.read("GET", f"/ucp/checkout-sessions/{checkout}", headers=ucp_agent)
    requests = _completions(checkout, mandate, ucp_agent)
    retries = [0] * REQUESTS

    def send(number: int) -> Answer:
        while True:
            response = agent.ask("POST", *requests[number % len(requests)])
            if _outcome(response) not in RETRYABLE or retries[number] == MAX_RETRIES:
                return response
            retries[number] += 1
            time.sleep(1)

    count_path = f"/_sandbox/charge-count?handler=stripe&account={sandbox.key}"
    before = sandbox.read("GET", count_path)["count"]
    responses = at_once(send)
    charges = sandbox.read("GET", count_path)["count"] - before
    orders = merchant.read("GET", f"{base}/orders?checkout_session_id={checkout}")["data"]
    outcomes = Counter(map(_outcome, responses))
    answers = outcomes[PAID] + outcomes[ALREADY_COMPLETED]
    replays = sum(response.replayed for response in responses)
    return CartResult(
        row=Row("cart", len(responses), answers, len(orders), charges, replays),
        outcomes=outcomes,
        retries=sum(retries),
        orders=orders,
        spent=merchant.read("GET", f"{base}/mandates/{mandate}")["spent"],
    )


def _headers() -> dict[str, str]:
    return {"Content-Type": "application/json", "Idempotency-Key": f"demo-{secrets.token_hex(8)}"}


def _create(api: Api, path: str, body: dict[str, Any]) -> str:
    return str(api.read("POST", path, body=json.dumps(body).encode(), headers=_headers())["id"])


def _completions(
    checkout: str, mandate: str, ucp_agent: dict[str, str]
) -> list[tuple[str, bytes, dict[str, str]]]:
    """Return the path, body and headers of the completion in each protocol."""
    common = _headers() | {"Sarvex-Mandate": mandate}
    arguments = {"checkout_id": checkout, "idempotency_key": common["Idempotency-Key"], **PAYMENT}
    tool_call = {"name": "complete_checkout", "arguments": arguments}
    card = {"type": "card", "credential": {"type": "token", "token": PAYMENT["payment"]["token"]}}
    requests: list[tuple[str, dict[str, Any], dict[str, str]]] = [
        (f"/checkout/{checkout}/complete", {**PAYMENT, "mandate": mandate}, {}),
        (
            "/mcp",
            {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": tool_call},
            {"MCP-Protocol-Version": "2025-11-25"},
        ),
        (
            f"/ucp/checkout-sessions/{checkout}/complete",
            {"payment": {"instruments": [{"id": "card", "handler_id": "stripe", **card}]}},
            ucp_agent,
        ),
        (
            f"/acp/checkout_sessions/{checkout}/complete",
            {"payment_data": {"handler_id": "stripe", "instrument": card}},
            {"API-Version": "2026-04-17"},
        ),
    ]
    return [(path, json.dumps(body).encode(), common | own) for path, body, own in requests]


def _outcome(response: Answer) -> str:
    """Return `PAID`, or else the error code or status in a response of any protocol."""
    try:
        document = json.loads(response.body)
    except ValueError:
        return f"HTTP {response.status}" if response.status else NO_RESPONSE
    document = document.get("result", {}).get("structuredContent", document)
    if document.get("object") == "order" or document.get("order"):
        return PAID
    return str(document.get("code") or document.get("status") or document["error"]["code"])

"""An agent's cart under a mandate, completed fifty times at once over REST, MCP, UCP and ACP."""

from __future__ import annotations

import json
import secrets
from collections import Counter
from dataclasses import dataclass
from typing import Any

from orders.currencies import decimal_text, format_amount
from sarvex.dev import demo
from sarvex.dev.burst import PAYMENT, Row, count_charges, orders_of, send_concurrently
from sarvex.dev.client import Api, ApiResponse, is_retryable, keyed_headers
from sarvex.dev.demos.demo_buyers import NAMES, contact_of

LIMIT = 10_000  # the mandate's, in cents
ITEMS = [{"sku": "TEE-M", "quantity": 2}]
PAID, ALREADY_COMPLETED, NO_RESPONSE = "the order", "checkout_already_completed", "no response"
# The error codes and statuses with which the four protocols ask for a retry.
RETRYABLE = {
    "checkout_in_progress",
    "complete_in_progress",
    "idempotency_in_flight",
    "idempotency_request_in_progress",
    "indeterminate",
    "pending",
    "request_in_progress",
    "service_unavailable",
}
# UCP and ACP report a decline as a message in the checkout, with the status 200.
DECLINES = {"payment_failed", "payment_declined"}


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
        """Whether the row breaks no guarantee, and the mandate has counted a paid cart."""
        captured: int = sum(order["amount_captured"] for order in self.orders)
        return not self.row.violation and (not self.orders or self.spent == captured)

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
    """Create a cart and a mandate, and complete the cart. Raises `DemoError` if Sarvex refuses one.

    The mandate has room for three such carts, so its limit is not what prevents a second charge.
    """
    base = f"/merchants/{demo.MERCHANT}"
    buyers = map(contact_of, secrets.SystemRandom().sample(NAMES, len(NAMES)))
    carts = (agent.create("/checkout", {"line_items": ITEMS, **buyer}) for buyer in buyers)
    checkout = next(cart["id"] for cart in carts if "repeat_of" not in cart)  # of an earlier start
    terms = {**demo.OPTIONAL_MANDATE, "max_total": LIMIT}
    mandate = merchant.create(f"{base}/mandates", terms)["id"]
    ucp_agent = {"UCP-Agent": f'profile="{profile_url}"'}
    # This makes Sarvex fetch the profile now, so that UCP does not start late.
    agent.read("GET", f"/ucp/checkout-sessions/{checkout}", headers=ucp_agent)
    requests = _completions(checkout, mandate, ucp_agent)

    def send(number: int) -> ApiResponse:
        return agent.send("POST", *requests[number % len(requests)], retry_if=asks_for_retry)

    responses = send_concurrently(send)
    orders = orders_of(merchant, checkout)
    charges = count_charges(sandbox, "sarvex_checkout", checkout)
    outcomes = Counter(map(outcome_of, responses))
    paid_count = outcomes[PAID] + outcomes[ALREADY_COMPLETED]
    replays = sum(response.replayed for response in responses)
    order_ids = [order["order_id"] for order in orders]
    contradictions = sum(contradicts(each, order_ids) for each in responses) if charges else 0
    return CartResult(
        row=Row("cart", len(responses), paid_count, len(orders), charges, replays, contradictions),
        outcomes=outcomes,
        retries=sum(response.retries for response in responses),
        orders=orders,
        spent=merchant.read("GET", f"{base}/mandates/{mandate}")["spent"],
    )


def contradicts(response: ApiResponse, order_ids: list[str]) -> bool:
    """Whether a response about a charged cart names another order, or is a decline."""
    outcome = outcome_of(response)
    if outcome == PAID:
        return not any(order_id.encode() in response.body for order_id in order_ids)
    codes = {message.get("code") for message in result_of(response).get("messages", ())}
    return response.status == 402 or "declined" in outcome or not codes.isdisjoint(DECLINES)


def asks_for_retry(response: ApiResponse) -> bool:
    """MCP, UCP and ACP can report a pending payment with the status 200."""
    is_marked = result_of(response).get("retryable") is True
    return is_retryable(response) or is_marked or outcome_of(response) in RETRYABLE


def _completions(
    checkout: str, mandate: str, ucp_agent: dict[str, str]
) -> list[tuple[str, bytes, dict[str, str]]]:
    """Return the path, body and headers of the completion in each protocol."""
    common = keyed_headers() | {"Sarvex-Mandate": mandate}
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


def outcome_of(response: ApiResponse) -> str:
    """Return `PAID`, or else the error code or status in a response of any protocol."""
    result = result_of(response)
    if result.get("object") == "order" or result.get("order"):
        return PAID
    code = result.get("code") or result.get("status") or result.get("error", {}).get("code")
    return str(code or (f"HTTP {response.status}" if response.status else NO_RESPONSE))


def result_of(response: ApiResponse) -> dict[str, Any]:
    """Return the response's JSON without MCP's envelope."""
    document = response.document
    return dict(document.get("result", {}).get("structuredContent", document))

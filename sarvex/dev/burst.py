"""Send one purchase fifty times at once, directly to a provider and through Sarvex."""

from __future__ import annotations

import json
import os
import secrets
import sys
import threading
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NoReturn
from urllib.parse import urlencode

from sarvex.dev import demo
from sarvex.dev.client import Api, ApiResponse, DemoError, is_retryable, keyed_headers
from sarvex.dev.console import print_status
from sarvex.dev.demos.demo_buyers import NAMES, contact_of

REQUESTS = 50
AMOUNT = 3500
SESSION = {
    "currency": "usd",
    "line_items": [{"sku": "TEE-M", "name": "Black tee", "quantity": 2, "unit_amount": 1500}],
    "shipping_amount": 500,
    "buyer": {"email": "buyer@example.com", "name": "A Buyer"},
    "metadata": {"purpose": "demonstration"},
}
PAYMENT = {"payment": {"handler": "stripe", "token": "pm_card_visa"}}
MANDATE_REQUIRED = "mandate_required"
BROKEN = 3  # the exit status of a demo that found a broken guarantee


@dataclass(frozen=True)
class Row:
    """The result counts of one burst."""

    name: str
    requests: int
    answers: int
    orders: int
    charges: int
    replays: int
    contradictions: int = 0  # responses with another order, or a final error despite a charge

    @property
    def violation(self) -> str:
        """The guarantee that these counts break, or an empty string.

        Replays prove nothing: after a lost response or a 202, all fifty can be replays. A purchase
        that was declined or is still pending breaks nothing either.
        """
        if self.charges > 1 or self.orders > 1:
            return "one purchase has several charges or orders"
        if self.orders > self.charges:
            return "an order has no charge"
        if self.answers and not self.orders:
            return "a response reported an order that does not exist"
        return "the responses contradict the purchase's result" if self.contradictions else ""


def send_concurrently(send: Callable[[int], ApiResponse]) -> list[ApiResponse]:
    """Call `send` from fifty threads at the same instant, and return the responses."""
    barrier = threading.Barrier(REQUESTS)
    responses: list[ApiResponse] = []

    def send_one(number: int) -> None:
        barrier.wait()
        responses.append(send(number))

    threads = [threading.Thread(target=send_one, args=(number,)) for number in range(REQUESTS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return responses


def naive(provider: Api) -> Row:
    """Buy once with fifty requests straight to the provider, without keys or retries."""
    purchase = secrets.token_hex(8)
    form = {
        "amount": str(AMOUNT),
        "currency": "usd",
        "confirm": "true",
        "payment_method": "pm_card_visa",
        "allowed_payment_method_types[]": "card",
        "metadata[purchase]": purchase,
    }
    body = urlencode(form).encode()
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    responses = send_concurrently(
        lambda _: provider.request("POST", "/v1/payment_intents", body, headers)
    )
    charges = count_charges(provider, "purchase", purchase)
    # A shop without idempotency creates an order for each successful response.
    orders = sum(response.status == 200 for response in responses)
    return Row("naive", REQUESTS, orders, orders, charges, 0)


def sarvex(merchant: Api, agent: Api, provider: Api) -> Row:
    """Buy once with fifty requests that share one idempotency key."""
    # A new buyer, so that the purchase is not flagged as a duplicate.
    checkout = merchant.create("/checkout", SESSION | contact_of(secrets.choice(NAMES)))["id"]
    path, body = f"/checkout/{checkout}/complete", json.dumps(PAYMENT).encode()
    headers = keyed_headers()
    responses = send_concurrently(lambda _: agent.post_with_retries(path, body, headers))
    if responses[0].code == MANDATE_REQUIRED:
        raise DemoError("the demo agent needs a mandate", MANDATE_REQUIRED)
    for status in sorted({response.status for response in responses} - {200}):
        matching = [response for response in responses if response.status == status]
        print_status(f"{len(matching)} requests ended with {matching[0]}")
    # Orders first: a payment that ends between the two counts must not look like a free order.
    orders = len(orders_of(merchant, checkout))
    charges = count_charges(provider, "sarvex_checkout", checkout)
    return tally(responses, orders=orders, charges=charges)


def tally(responses: list[ApiResponse], *, orders: int, charges: int) -> Row:
    """Count each request's last response."""
    paid = [response for response in responses if response.document.get("object") == "order"]
    same = max(Counter(response.body for response in paid).values(), default=0)
    replays = sum(response.replayed for response in paid)
    errors = sum(each.status in (402, 409) and not is_retryable(each) for each in responses)
    contradictions = len(paid) - same + (errors if charges else 0)
    return Row("sarvex", len(responses), same, orders, charges, replays, contradictions)


def orders_of(merchant: Api, checkout: str) -> list[dict[str, Any]]:
    path = f"/merchants/{demo.MERCHANT}/orders?checkout_session_id={checkout}"
    return list(merchant.read("GET", path)["data"])


def count_charges(stripe: Api, name: str, value: str) -> int:
    """Count the simulator's charges with this metadata, so that other purchases do not count."""
    query = urlencode({"account": stripe.key, f"metadata[{name}]": value})
    return int(stripe.read("GET", f"/_sandbox/summary?{query}")["charges"])


def table(rows: list[Row]) -> list[str]:
    columns = ("requests", "responses", "orders", "charges", "replays")
    lines = [f"  {'':8}" + "".join(f"{column:>10}" for column in columns)]
    for row in rows:
        values = row.requests, row.answers, row.orders, row.charges, row.replays
        counts = "".join(f"{value:>10}" for value in values)
        lines.append(f"  {row.name}{counts.lstrip():>{len(counts) + 8 - len(row.name)}}")
    return lines


def clients_of(known: demo.Demo) -> tuple[Api, Api, Api]:
    """Return the running stack's clients: the demo merchant, its agent and the sandbox."""
    service, sandbox = (f"http://127.0.0.1:{os.environ[name]}" for name in ("PORT", "SANDBOX_PORT"))
    return (
        Api(service, known.api_keys["merchant"]),
        Api(service, known.api_keys["agent"]),
        Api(sandbox, known.stripe_secret_key),
    )


def check(rows: list[Row]) -> None:
    """Exit if a row through Sarvex breaks a guarantee."""
    for row in rows:
        if row.name != "naive" and row.violation:
            exit_broken(f"{row.name}: {row.violation}")


def exit_broken(reason: str) -> NoReturn:
    print_status(f"broken guarantee: {reason}")
    sys.exit(BROKEN)

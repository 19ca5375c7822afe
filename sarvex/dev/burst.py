"""Fifty simultaneous requests for one purchase: what a provider does alone, what Sarvex does."""

from __future__ import annotations

import http.client
import json
import os
import secrets
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from sarvex.dev import demo
from sarvex.dev.console import say, show

REQUESTS = 50
PATIENCE = 30.0  # seconds for one answer: more than SARVEX_DUPLICATE_WAIT and a provider's time-out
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
UNAVAILABLE = "service_unavailable"
BUSY = {"idempotency_request_in_progress", UNAVAILABLE}  # what a slow machine responds with
RETRIES = 10


@dataclass(frozen=True)
class Answer:
    """The answer to one of the fifty requests; status 0 when the connection broke."""

    status: int
    body: bytes
    replayed: bool = False

    @property
    def code(self) -> str:
        """The `code` of an error response, or an empty string."""
        try:
            return str(json.loads(self.body).get("code", ""))
        except ValueError:
            return ""


@dataclass(frozen=True)
class Row:
    """What came of fifty requests."""

    name: str
    requests: int
    answers: int
    orders: int
    charges: int
    replays: int


class Failed(Exception):
    """The demonstration could not be carried out; one line says why."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


@dataclass(frozen=True)
class Api:
    """An HTTP server and the key that opens it."""

    base: str
    key: str

    def ask(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        headers: dict[str, str] | None = None,
    ) -> Answer:
        """Send one request over a connection of its own."""
        address = urlsplit(self.base)
        connection = http.client.HTTPConnection(
            address.hostname or "", address.port, timeout=PATIENCE
        )
        try:
            all_headers = {"Authorization": f"Bearer {self.key}", **(headers or {})}
            connection.request(method, path, body, all_headers)
            response = connection.getresponse()
            replayed = response.headers.get("Idempotent-Replayed") == "true"
            return Answer(response.status, response.read(), replayed)
        except (OSError, http.client.HTTPException) as error:
            return Answer(0, str(error).encode())
        finally:
            connection.close()

    def post_with_retries(self, path: str, body: bytes, headers: dict[str, str]) -> Answer:
        """Send a request that has an idempotency key, and repeat it while Sarvex is busy."""
        answer = self.ask("POST", path, body, headers)
        for _ in range(RETRIES):
            if answer.status and answer.code not in BUSY:
                break
            time.sleep(1)
            answer = self.ask("POST", path, body, headers)
        return answer

    def read(self, method: str, path: str, **arguments: Any) -> dict[str, Any]:
        """Send one request that must succeed, and return its JSON."""
        answer = self.ask(method, path, **arguments)
        if answer.status not in {200, 201}:
            text = answer.body.decode("utf-8", "replace")[:300]
            raise Failed(
                f"{method} {self.base}{path} answered {answer.status}: {text}", answer.code
            )
        document: dict[str, Any] = json.loads(answer.body)
        return document


def new_session() -> dict[str, Any]:
    """Return the demo's basket with a new buyer, so that it is no likely duplicate."""
    name = secrets.token_hex(3)
    return {**SESSION, "buyer": {"email": f"buyer-{name}@example.com", "name": f"Buyer {name}"}}


def at_once(send: Callable[[int], Answer]) -> list[Answer]:
    """Call `send` fifty times, all let go at the same instant, and return what came back."""
    gate = threading.Barrier(REQUESTS)
    answers: list[Answer] = []

    def one(number: int) -> None:
        gate.wait()
        answers.append(send(number))

    threads = [threading.Thread(target=one, args=(number,)) for number in range(REQUESTS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return answers


def naive(provider: Api) -> Row:
    """Buy once with fifty requests straight to the provider, none of them named."""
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
    answers = at_once(lambda _: provider.ask("POST", "/v1/payment_intents", body, headers))
    charges = _charges(provider, "purchase", purchase)
    # Each answer that says "paid" becomes an order in a shop without protection.
    orders = sum(answer.status == 200 for answer in answers)
    return Row("naive", REQUESTS, orders, orders, charges, 0)


def sarvex(merchant: Api, agent: Api, provider: Api) -> Row:
    """Buy once with fifty requests that carry one name."""
    row, orders = _purchase(merchant, agent, PAYMENT)
    charges = sum(_charges(provider, "sarvex_order", order["order_id"]) for order in orders)
    return replace(row, charges=charges)


def through(handler: str, merchant: Api, agent: Api, sandbox: Api) -> Row:
    """Buy once through a handler, and count the new charges at its simulator."""
    request = {"handler": handler, "amount": AMOUNT, "currency": "usd", "behaviour": "succeed"}
    token = sandbox.read("POST", "/_sandbox/tokens", body=json.dumps(request).encode())["token"]
    count_path = f"/_sandbox/charge-count?handler={handler}"
    before = sandbox.read("GET", count_path)["count"]
    row, _ = _purchase(merchant, agent, {"payment": {"handler": handler, "token": token}})
    return replace(row, name=handler, charges=sandbox.read("GET", count_path)["count"] - before)


def _purchase(merchant: Api, agent: Api, payment: dict[str, Any]) -> tuple[Row, list[Any]]:
    """Complete a new checkout fifty times; return the row without its charges, and the orders."""
    body = json.dumps(new_session()).encode()
    headers = {"Content-Type": "application/json"}
    session = merchant.read("POST", "/checkout", body=body, headers=headers)
    key = f"demo-{secrets.token_hex(8)}"
    path = f"/checkout/{session['id']}/complete"
    keyed_headers = headers | {"Idempotency-Key": key}
    pay = json.dumps(payment).encode()
    answers = at_once(lambda _: agent.post_with_retries(path, pay, keyed_headers))
    if answers[0].code == MANDATE_REQUIRED:
        raise Failed("the demo agent needs a mandate: skipping the purchase demo", MANDATE_REQUIRED)
    paid = [answer for answer in answers if answer.status == 200]
    for status in sorted({answer.status for answer in answers} - {200}):
        example = next(answer for answer in answers if answer.status == status)
        say(f"an answer was {status}: {example.body.decode('utf-8', 'replace')[:300]}")
    same = sum(answer.body == paid[0].body for answer in paid) if paid else 0
    orders = merchant.read(
        "GET", f"/merchants/{demo.MERCHANT}/orders?idempotency_key={quote(key, safe='')}"
    )["data"]
    replays = sum(answer.replayed for answer in paid)
    return Row("sarvex", REQUESTS, same, len(orders), 0, replays), orders


def _charges(provider: Api, name: str, value: str) -> int:
    """Count the payments that carry this metadata, walking the provider's list to its end."""
    count: int = 0
    after = ""
    while True:
        page = provider.read("GET", f"/v1/payment_intents?limit=100{after}")
        count += sum(
            intent.get("metadata", {}).get(name) == value and intent["status"] == "succeeded"
            for intent in page["data"]
        )
        # Newest first, and ours are the newest: a page without one of them is past the last.
        has_ours = any(intent.get("metadata", {}).get(name) == value for intent in page["data"])
        if not page.get("has_more") or not has_ours:
            return count
        after = f"&starting_after={page['data'][-1]['id']}"


def table(rows: list[Row]) -> list[str]:
    """Lay the rows out in columns."""
    columns = ("requests", "answers", "orders", "charges", "replays")
    lines = [f"  {'':8}" + "".join(f"{column:>10}" for column in columns)]
    for row in rows:
        counts = "".join(f"{getattr(row, column):>10}" for column in columns)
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


def main() -> None:
    """Print and check a row for each provider."""
    known = demo.read(Path(os.environ["SARVEX_HOME"]))
    assert known is not None, "the demo merchant has been seeded"
    say(f"{REQUESTS} requests at once for one purchase, to Sarvex, for each provider")
    try:
        rows = [through(handler, *clients_of(known)) for handler in known.handlers]
    except Failed as failure:
        if failure.code == MANDATE_REQUIRED:
            say(str(failure))
            return
        sys.exit(f"sarvex: {failure}")
    show("\n".join(["", *table(rows), ""]))
    check(rows)


def check(rows: list[Row]) -> None:
    """Exit 1 unless each row through Sarvex has one charge, one order and fifty equal answers."""
    if not all(_is_expected(row) for row in rows):
        sys.exit("sarvex: expected 50 charges for naive, and 50 50 1 1 49 in every other row")


def _is_expected(row: Row) -> bool:
    if row.name == "naive":
        return row.charges == REQUESTS
    return row == Row(row.name, REQUESTS, REQUESTS, 1, 1, REQUESTS - 1)


if __name__ == "__main__":
    main()

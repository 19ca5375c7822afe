"""Run the sandbox in a subprocess, and call it through Stripe's SDK."""

from __future__ import annotations

import secrets
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import requests
import stripe

from orders.sandbox.spending_client import IssuingControl
from orders.sandbox.stripe.browser import CONFIRMATION_TOKENS_PATH
from tests.support.database import threads
from tests.support.deployment.processes import free_port, running

PREVIEW = "2026-08-26.preview"
RETURN_URL = "https://shop.example/return"
BANK_CURRENCIES = {
    "ideal": "eur",
    "bancontact": "eur",
    "eps": "eur",
    "p24": "pln",
    "twint": "chf",
    "blik": "pln",
}
Params = Any  # tests also send parameters that the SDK's types forbid


@contextmanager
def running_sandbox(folder: Path, *options: str) -> Iterator[str]:
    """Run `stripe_sandbox` as `make run` does, on a free port and yield its URL."""
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    command = [
        sys.executable,
        "-m",
        "orders.management.commands.stripe_sandbox",
        "--port",
        str(port),
        *options,
    ]
    with running(command, url=f"{url}/healthz", log=folder / "sandbox.log"):
        yield url


def new_key() -> str:
    """Return the secret key of a new account."""
    return f"sk_test_{secrets.token_hex(12)}"


@dataclass
class StripeAccount:
    """A sandbox account, called through the SDK as the handler calls Stripe."""

    url: str
    key: str = field(default_factory=new_key)
    timeout: float = 60.0

    def __post_init__(self) -> None:
        self.client = self.new_client()

    def new_client(self) -> stripe.StripeClient:
        """Return a client with its own connection pool."""
        return stripe.StripeClient(
            self.key,
            http_client=stripe.RequestsClient(timeout=self.timeout),
            base_addresses={"api": self.url},
            max_network_retries=0,
        )

    def params(self, **changes: Any) -> Params:
        """Return the default payment parameters with changes. None omits a parameter."""
        defaults = {
            "amount": 3500,
            "currency": "usd",
            "payment_method": "pm_card_visa",
            "allowed_payment_method_types": ["card"],
            "confirm": True,
            "capture_method": "automatic",
        }
        return {k: v for k, v in {**defaults, **changes}.items() if v is not None}

    def pay(self, *, key: str | None = None, **changes: Any) -> stripe.PaymentIntent:
        """Pay, under an idempotency key if one is given."""
        options: Params = {"idempotency_key": key} if key else {}
        return self.client.v1.payment_intents.create(params=self.params(**changes), options=options)

    def get(self, path: str, **params: Any) -> Any:
        return self.client.raw_request("get", f"/v1/{path}", **params).data

    def post(self, path: str, **params: Any) -> Any:
        return self.client.raw_request("post", f"/v1/{path}", **params).data

    def challenge(self, **changes: Any) -> Any:
        """Start a payment that waits for 3-D Secure."""
        params = {"payment_method": "pm_card_threeDSecure2Required", "return_url": RETURN_URL}
        return self.post("payment_intents", **self.params(**{**params, **changes}))

    def enter(self, behaviour: str = "succeed", **fields: str) -> Any:
        """Create a confirmation token, as Stripe.js does."""
        form = {"key": "pk" + self.key.removeprefix("sk"), "behaviour": behaviour, **fields}
        response = requests.post(self.url + CONFIRMATION_TOKENS_PATH, form, timeout=self.timeout)
        response.raise_for_status()
        return response.json()

    def confirm(self, token: str, **changes: Any) -> stripe.PaymentIntent:
        return self.pay(**{"confirmation_token": token, "payment_method": None, **changes})

    def start_at_bank(self, method: str, **changes: Any) -> stripe.PaymentIntent:
        """Start a payment that waits for the buyer at their bank."""
        params = {
            "currency": BANK_CURRENCIES[method],
            "allowed_payment_method_types": ["card", *BANK_CURRENCIES],
            "return_url": RETURN_URL,
        }
        return self.confirm(self.enter(method)["id"], **{**params, **changes})

    def pay_with_shared_token(self, token: str, **changes: Any) -> Any:
        params = self.params(
            payment_method=None,
            payment_method_data={"shared_payment_granted_token": token},
            **{"stripe_version": PREVIEW, **changes},
        )
        return self.post("payment_intents", **params)

    def event_types(self) -> list[str]:
        """Return the types of the account's events, oldest first."""
        return [event["type"] for event in reversed(self.get("events", limit=100)["data"])]

    def hold(self, **changes: Any) -> stripe.PaymentIntent:
        """Authorise without capturing."""
        return self.pay(capture_method="manual", **changes)

    def charge_of(self, intent: stripe.PaymentIntent) -> stripe.Charge:
        """Return the latest charge of a payment."""
        params: Params = {"expand": ["latest_charge"]}
        charge: Any = self.client.v1.payment_intents.retrieve(intent.id, params).latest_charge
        return charge

    def refund(
        self, intent: stripe.PaymentIntent, amount: int | None = None, **extra: Any
    ) -> stripe.Refund:
        params: Params = {"payment_intent": intent.id, **extra}
        if amount is not None:
            params["amount"] = amount
        return self.client.v1.refunds.create(params=params)

    def intents(self) -> list[stripe.PaymentIntent]:
        """Return every payment intent, newest first."""
        return list(self.client.v1.payment_intents.list(params={"limit": 100}).auto_paging_iter())


def issue_card(issuing: IssuingControl, **params: Any) -> str:
    """Return the id of an active card of a new cardholder."""
    defaults = {"currency": "usd", "type": "virtual", "status": "active"}
    params = {**defaults, "cardholder": issuing.create_cardholder(), **params}
    return str(issuing.request("POST", "issuing/cards", **params)["id"])


def outcome(authorization: dict[str, Any]) -> tuple[bool, str]:
    """Return whether the latest request of an authorization was approved, and why."""
    request = authorization["request_history"][-1]
    return request["approved"], request["reason"]


def error_body(error: stripe.StripeError) -> dict[str, Any]:
    """Return the `error` object of the response body."""
    body: Any = error.json_body
    details: dict[str, Any] = body["error"]
    return details


def error_of(status: int, call: Callable[..., Any], /, *args: Any, **params: Any) -> dict[str, Any]:
    """Make a call that must fail with this HTTP status, and return its error object."""
    with pytest.raises(stripe.StripeError) as caught:
        call(*args, **params)
    assert caught.value.http_status == status, caught.value
    return error_body(caught.value)


def header(resource: Any, name: str) -> str | None:
    value: str | None = resource.last_response.headers.get(name)
    return value


def at_once(*calls: Callable[[], Any]) -> list[Any]:
    """Make the calls concurrently, and return the SDK's errors instead of raising them."""

    def result_or_error(call: Callable[[], Any]) -> Any:
        try:
            return call()
        except stripe.StripeError as error:
            return error

    return threads.at_once(*(partial(result_or_error, call) for call in calls))

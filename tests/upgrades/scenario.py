"""A typical set of commands and API requests that runs on any version."""

from __future__ import annotations

import json
import secrets
import time
from copy import copy
from dataclasses import dataclass
from datetime import datetime
from zoneinfo import ZoneInfo

from orders.sandbox.stripe.signatures import signature
from tests.support.providers.key_checks import without_key_checks
from tests.support.shops.shop import BASKET, Reply

# The merchant's date must not change between a recording and its tests. Tokyo's does at 15:00 UTC.
TIME_ZONE = "Asia/Dubai" if 12 <= time.gmtime().tm_hour < 15 else "Asia/Tokyo"

PASSWORD = "a long upgrade passphrase"
WEBHOOK_SECRET = "whsec_test"
DETAILS = {
    "buyer": {"email": "zoe@example.com", "name": "Zoë Müller"},
    "shipping_address": {"line1": "Weg 1", "city": "Köln", "postal_code": "50667", "country": "DE"},
    "metadata": {"merchant_order_id": "SHOP-1001", "note": "贈り物"},
    "tax_amount": 570,
    "discount_amount": 100,
}


@dataclass
class Exchange:
    """A POST to the API and its response."""

    path: str
    options: dict
    response: Reply

    def retry(self, sarvex):
        return sarvex.request("POST", self.path, **self.options)


def assert_same_purchase(first, retry):
    """MCP renders the stored order anew. Its full result keeps every field of the first one."""
    old, new = (json.loads(response.content)["result"] for response in (first, retry))
    old = old.get("_meta", {}).get("sarvex/full", old["structuredContent"])
    assert is_within(old | {"next_step": ""}, new["_meta"]["sarvex/full"] | {"next_step": ""})


def is_within(old, new):
    if isinstance(old, dict):
        return all(name in new and is_within(old[name], new[name]) for name in old)
    if isinstance(old, list):
        return len(old) == len(new) and all(map(is_within, old, new, strict=True))
    return old == new


class Scenario:
    """Creates a merchant. Exchanges, checkouts and orders are kept by name."""

    merchant_options = ("--idempotency=optional", f"--time-zone={TIME_ZONE}")

    def __init__(self, sarvex, stripe):
        self.sarvex, self.stripe = sarvex, stripe
        self.merchant = f"acme{secrets.token_hex(4)}"
        self.account = f"sk_test_{self.merchant}"
        self.base = f"/merchants/{self.merchant}"
        self.exchanges, self.checkouts, self.orders = {}, {}, {}
        created = sarvex.command(
            "create_merchant", self.merchant, "--name=Acme", "--currency=usd", "--json",
            *self.merchant_options,
            f"--stripe-secret-key={self.account}", f"--stripe-webhook-secret={WEBHOOK_SECRET}",
        )  # fmt: skip
        self.keys = json.loads(created)["api_keys"]
        self.month = f"{datetime.fromtimestamp(self._now(), ZoneInfo(TIME_ZONE)):%Y-%m}"

    def _now(self):
        return self.stripe.shift_clock(0)

    def continued_on(self, sarvex):
        """Return a copy that sends further requests to another version."""
        scenario = copy(self)
        scenario.sarvex = sarvex
        for name in ("exchanges", "checkouts", "orders"):
            setattr(scenario, name, dict(getattr(self, name)))
        return scenario

    def create_manager(self):
        self.manager = f"manager-{self.merchant}"
        self.sarvex.command(
            "create_member", self.merchant, self.manager, "--role=manager", f"--password={PASSWORD}"
        )

    def add_publishable_key(self):
        key = self.account.replace("sk_", "pk_", 1)
        self.sarvex.command(
            "set_agent_settings", self.merchant, f"--payment=stripe.publishable_key={key}"
        )

    def headers(self, key="", role="merchant"):
        idempotency = {"Idempotency-Key": key} if key else {}
        return {"Authorization": f"Bearer {self.keys[role]}", **idempotency}

    def get(self, sarvex, path):
        response = sarvex.request("GET", f"{self.base}/{path}", headers=self.headers())
        assert response.status == 200, (path, response.content)
        return response.json()

    def post(self, name, path, body, *, status=None, headers=None):
        """Send a request, by default with its name as the key. Assert `status` if it is given."""
        options = {
            "headers": headers or self.headers(name),
            "body": "" if body is None else json.dumps(body),
        }
        response = self.sarvex.request("POST", path, **options)
        assert status in (None, response.status), (name, response.status, response.content)
        self.exchanges[name] = Exchange(path, options, response)
        return response.json()

    def checkout(self, name, **fields):
        created = self.post(f"checkout-{name}", "/checkout", BASKET | fields, status=201)
        self.checkouts[name] = created["id"]
        return f"/checkout/{created['id']}"

    def buy(self, name, token="", *, handler="stripe", status=200, headers=None, **fields):
        result = self.post(
            name,
            f"{self.checkout(name, **fields)}/complete",
            {"payment": {"handler": handler, "token": token or "pm_card_visa"}},
            status=status,
            headers=headers or self.headers(name, "agent"),
        )
        if status == 200:
            self.orders[name] = result["order_id"]
        return result

    def act(self, action, order, body, *, status=200):
        path = f"{self.base}/orders/{self.orders[order]}/{action}"
        return self.post(f"{action}-{order}", path, body, status=status)

    def run(self):
        self._purchases()
        self._fulfilment()
        self._errors()
        self._provider_events()
        self._unfinished_operations()
        return self

    def _purchases(self):
        self.buy("detailed", **DETAILS)
        self.exchanges["detailed"].retry(self.sarvex)
        self.buy("yen", currency="jpy", buyer={"name": "=1+1"})
        self.buy("keyless", headers=self.headers(role="agent"))
        self.buy("declined", "pm_card_chargeDeclined", status=402)
        self.buy("challenged", "pm_card_threeDSecure2Required", status=402)
        self.buy("disputed", "pm_card_createDispute")
        self.checkout("open")
        self.post("cancel", f"{self.checkout('canceled')}/cancel", None, status=200)

    def _fulfilment(self):
        for name in ("captured", "voided", "authorised", "bodiless"):
            self.buy(name, capture="manual")
        self.act("capture", "captured", {})
        self.act("ship", "captured", {"carrier": "DHL", "tracking_number": "00340434"})
        self.act("refund", "captured", {"amount": 500, "reason": "requested_by_customer"})
        self.act("void", "voided", {})
        self.buy("refunded")
        self.act("refund", "refunded", {})
        # Releases differ in whether they accept a request without a body.
        self.act("capture", "bodiless", None, status=None)
        self.act("ship", "bodiless", None, status=None)

    def _errors(self):
        self.act("refund", "yen", {"amount": 999_999}, status=409)
        self.act("ship", "voided", {}, status=409)
        self.post("invalid", "/checkout", {"currency": "usd"}, status=400)
        self.post(
            "forbidden", "/checkout", BASKET, status=403, headers=self.headers("", "operator")
        )
        path = self.exchanges["detailed"].path
        payment = {"payment": {"handler": "stripe", "token": "pm_card_amex"}}
        self.post("second-key", path, payment, status=409)
        self.post("reused", path, payment, status=409, headers=self.headers("detailed", "agent"))
        self.stripe.fault("rate_limited", account=self.account, method="POST")
        self.buy("not-sent", status=503)

    def _provider_events(self):
        payment = self.buy("refunded-at-stripe")["payment"]["reference"]
        self.stripe.dashboard_refund(payment, 700, account=self.account)
        self.deliver_provider_events()

    def deliver_provider_events(self, prefix=""):
        now = self._now()
        for event in self.stripe.events(self.account):
            if not event["type"].startswith(prefix):
                continue
            body = json.dumps(event).encode()
            headers = {"Stripe-Signature": signature(body, WEBHOOK_SECRET, now)}
            path = f"/handlers/stripe/{self.merchant}/events"
            assert self.sarvex.request("POST", path, body=body, headers=headers).status == 200

    def _unfinished_operations(self):
        self.buy("response-lost", "pm_sandbox_drop_after", status=202)
        self.stripe.fault("drop_before", account=self.account, method="POST")
        self.buy("request-lost", status=202)
        self.buy("lost")
        self.stripe.fault("drop_before", account=self.account, method="POST")
        self.act("refund", "lost", {"amount": 300}, status=202)
        asynchronous = {**self.headers("accepted", "agent"), "Prefer": "respond-async"}
        self.buy("accepted", status=202, headers=asynchronous, expires_in=7 * 86_400)

    def assert_replays(self, sarvex):
        sent = self.money_requests()
        for name, exchange in self.exchanges.items():
            first = exchange.response
            if first.status in (200, 201, 402):
                retry = exchange.retry(sarvex)
                if exchange.path == "/mcp":
                    assert_same_purchase(first, retry)
                    continue
                assert (retry.status, retry.content) == (first.status, first.content), name
                assert retry.replayed, name
        assert self.money_requests() == sent

    def money_requests(self):
        """Return how many POSTs the provider has received for this merchant."""
        return len(without_key_checks(self.stripe.requests(account=self.account, method="POST")))

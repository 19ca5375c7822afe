"""A test merchant and an API client for each of its roles."""

from __future__ import annotations

import json
import secrets
import time
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from random import Random
from string import ascii_lowercase
from typing import Any
from urllib.parse import urlencode

import requests
from django.conf import settings
from django.db import connection
from django.db.models.functions import Now
from django.test import Client
from django.utils import timezone
from requests.structures import CaseInsensitiveDict

from orders.clock import database_now
from orders.merchants.credentials import encrypt_values, save_credentials
from orders.merchants.merchants import create_api_key, create_merchant
from orders.models import Merchant, ProviderCredential, ProviderEvent
from orders.reconciliation.receive_event import recover_due_events
from orders.sandbox.client import SandboxControl
from orders.sandbox.provider_client import ProviderControl, SignedEvent
from orders.sandbox.stripe.signatures import signature
from tests.protocols.described import check_response
from tests.support.database.threads import at_once
from tests.support.providers.variants import VARIANTS, Variant
from tests.support.runner.timeouts import TEST_TIMEOUT

TEE = {"sku": "TEE-M", "name": "Black tee", "quantity": 2, "unit_amount": 1500}
BASKET: dict[str, Any] = {"currency": "usd", "line_items": [TEE], "shipping_amount": 500}
TOWN = {"city": "Portland", "state": "OR", "postal_code": "97201", "country": "US"}


# Timestamps that are compared with the database or provider clock, by (table, merchant column).
AGEING = {
    ("orders_operation", "merchant_id"): (
        "submitted_at",
        "provider_sent_at",
        "next_look_at",
        "looking_until",
        "action_expires_at",
        "continued_at",
    ),
    ("idempotency_outboxevent", "merchant"): ("due_at", "created_at"),
    ("orders_providerevent", "merchant_id"): ("due_at",),
}


def addressed(changes: dict[str, Any]) -> dict[str, Any]:
    """Add a street to a checkout that charges for shipping.

    Each buyer has another street, or the orders would be held as duplicates.
    `shipping_address=None` omits it.
    """
    fields = dict(changes)
    if fields.get("shipping_amount", BASKET["shipping_amount"]):
        random = Random((fields.get("buyer") or {}).get("email"))
        street = "".join(random.choices(ascii_lowercase, k=8)).title()
        fields.setdefault("shipping_address", TOWN | {"line1": f"1 {street} Road"})
    if fields.get("shipping_address") is None:
        fields.pop("shipping_address", None)
    return fields


@dataclass
class Reply:
    """A response from Django's test client or from a real server."""

    status: int
    headers: CaseInsensitiveDict[str]
    content: bytes

    def json(self) -> Any:
        return json.loads(self.content)

    @property
    def replayed(self) -> bool:
        return self.headers.get("Idempotent-Replayed") == "true"


@dataclass
class Shop:
    """A separate merchant for each test, so that tests need no cleanup.

    Without `url` requests are served in this process; with it they go over HTTP. Methods that take
    a `handler` default to the first of `handlers`.
    """

    id: str
    keys: dict[str, str]
    url: str = ""
    headers: dict[str, str] = field(default_factory=dict)
    handlers: tuple[str, ...] = ("stripe",)
    sandbox: SandboxControl | None = None  # by default, the one that the settings name
    delivered: set[tuple[str, str]] = field(default_factory=set)  # handler and event id

    @property
    def account(self) -> str:
        """The merchant's Stripe key, which is its account at the sandbox."""
        return f"sk_test_{self.id.replace('-', '')}"

    def at(self, url: str) -> Shop:
        """Return the same shop, reached over HTTP."""
        return replace(self, url=url)

    @property
    def handler(self) -> str:
        return self.handlers[0]

    def provider(self, handler: str = "") -> ProviderControl:
        """Return the controls of the merchant's account at a simulator."""
        handler = handler or self.handler
        sandbox = self.sandbox or SandboxControl(settings.STRIPE_API_BASE)
        assert sandbox.base_url.startswith("http://127.0.0.1:"), "use the `stripe` fixture"
        return sandbox.provider(handler, self.account if handler == "stripe" else self.id)

    def token(
        self,
        behaviour: str = "succeed",
        *,
        amount: int = 3500,
        currency: str = "usd",
        method: str | None = None,
        handler: str = "",
    ) -> str:
        """Return a new single-use payment token, by default for `BASKET`."""
        return self.provider(handler).token(amount, currency, behaviour, method=method)

    def set_capture_mode(self, mode: str, handler: str = "") -> None:
        """Prepare for `automatic` or `manual` capture, where that is a setting of the account."""
        handler = handler or self.handler
        if handler in VARIANTS and VARIANTS[handler].has_capture_mode:
            self.provider(handler).configure(capture_mode=mode)
            values = self.provider(handler).credentials()
            save_credentials(merchant_id=self.id, handler=handler, values=values)

    def deliver(self, event: SignedEvent, handler: str = "") -> Reply:
        """Post one of a simulator's events to the merchant's webhook URL."""
        handler, headers = handler or self.handler, dict(event.headers)
        if handler == "stripe":
            headers["Stripe-Signature"] = signature(event.body, "whsec_test", int(time.time()))
        content_type = headers.pop("Content-Type", "application/json")
        path = f"/handlers/{handler}/{self.id}/events"
        return self.call("POST", path, raw=event.body, content_type=content_type, headers=headers)

    def deliver_events(self, handler: str = "") -> list[Reply]:
        """Deliver the simulator's events that are new since the last call; each must get a 200."""
        handler, replies = handler or self.handler, []
        for event in self.provider(handler).events():
            if (handler, event.id) not in self.delivered:
                replies.append(self.deliver(event, handler))
                assert replies[-1].status == 200, (event.type, replies[-1].content)
                self.delivered.add((handler, event.id))
        return replies

    def catch_up(self, handler: str = "") -> None:
        """Let the provider finish its pending work, then deliver and apply its new events."""
        self.provider(handler).settle()
        self.deliver_events(handler)
        if ProviderEvent.objects.filter(merchant=self.id, processed_at=None).exists():
            self.apply_due_events()

    def call(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        role: str = "agent",
        key: str | None = None,
        token: str | None = None,
        raw: bytes | None = None,
        content_type: str = "application/json",
        headers: dict[str, str] | None = None,
    ) -> Reply:
        """Send a request and validate its response against the OpenAPI document.

        `raw` is sent unchanged. `token` replaces the role's API key.
        """
        sent = {"Authorization": f"Bearer {token or self.keys[role]}", **(headers or {})}
        if key is not None:
            sent["Idempotency-Key"] = key
        content = raw if raw is not None else (b"" if body is None else json.dumps(body).encode())
        if self.url:
            sent["Content-Type"] = content_type
            response = requests.request(
                method, self.url + path, data=content, headers=sent, timeout=TEST_TIMEOUT
            )
            reply = Reply(response.status_code, response.headers, response.content)
        else:
            client = Client(raise_request_exception=False)
            local = client.generic(method, path, content, content_type=content_type, headers=sent)
            reply = Reply(local.status_code, CaseInsensitiveDict(local.headers), local.content)
        check_response(method, path, status=reply.status, headers=reply.headers, body=reply.content)
        return reply

    def get(self, path: str, *, role: str = "merchant") -> Reply:
        """Send a GET. `{m}` in the path expands to the merchant's URL prefix."""
        return self.call("GET", path.replace("{m}", f"/merchants/{self.id}"), role=role)

    def checkout(self, **changes: Any) -> str:
        """Create a checkout, by default of 35.00 USD, and return its id."""
        response = self.call("POST", "/checkout", {**BASKET, **changes}, role="merchant")
        assert response.status == 201, response.content
        checkout_id: str = response.json()["id"]
        return checkout_id

    def complete(
        self,
        checkout_id: str,
        key: str | None,
        pm: str = "pm_card_visa",
        *,
        role: str = "agent",
        token: str | None = None,
        headers: dict[str, str] | None = None,
        handler: str = "",
        **fields: Any,
    ) -> Reply:
        """Complete a checkout with a payment token."""
        body = {"payment": {"handler": handler or self.handler, "token": pm}, **fields}
        path = f"/checkout/{checkout_id}/complete"
        return self.call("POST", path, body, role=role, key=key, token=token, headers=headers)

    def complete_at_once(
        self, checkout_id: str, keys: list[str], pm: str = "pm_card_visa"
    ) -> list[Reply]:
        """Complete one checkout concurrently, once for each key."""
        return at_once(*(partial(self.complete, checkout_id, key, pm) for key in keys))

    def bought(self, pm: str = "pm_card_visa", **changes: Any) -> str:
        """Complete a new checkout and return the order's id."""
        response = self.complete(self.checkout(**addressed(changes)), new_key(), pm)
        assert response.status == 200, response.content
        order_id: str = response.json()["order_id"]
        return order_id

    def buy(self, behaviour: str = "succeed", *, handler: str = "", **changes: Any) -> str:
        """Pay a new checkout with a new token at any provider, and return the order's id."""
        created = self.call("POST", "/checkout", BASKET | addressed(changes), role="merchant")
        assert created.status == 201, created.content
        checkout, key = created.json(), new_key()
        self.set_capture_mode(changes.get("capture", "automatic"), handler)
        amount, currency = checkout["amount_total"], checkout["currency"]
        token = self.token(behaviour, amount=amount, currency=currency, handler=handler)
        response = self.complete(checkout["id"], key, token, handler=handler)
        if response.status == 202:  # the provider reports the outcome later
            self.catch_up(handler)
            response = self.complete(checkout["id"], key, token, handler=handler)
        assert response.status == 200, response.content
        order_id: str = response.json()["order_id"]
        return order_id

    def order_action(
        self,
        order_id: str,
        verb: str,
        body: dict[str, Any] | None = None,
        *,
        key: str | None = "",
        role: str = "merchant",
        headers: dict[str, str] | None = None,
    ) -> Reply:
        """POST an order action, such as `refund`.

        The idempotency key defaults to a new one, and `key=None` sends none. The body defaults to
        an empty object.
        """
        path = f"/merchants/{self.id}/orders/{order_id}/{verb}"
        key = new_key(verb) if key == "" else key
        return self.call("POST", path, body or {}, role=role, key=key, headers=headers)

    def ship_anyway(
        self, order_id: str, body: dict[str, Any] | None = None, **options: Any
    ) -> Reply:
        """Ship an order despite the holds that it has."""
        holds = [hold["code"] for hold in self.order(order_id)["shipping_holds"]]
        return self.order_action(
            order_id, "ship", {"despite_holds": holds} | (body or {}), **options
        )

    def refund_again(self, order_id: str, body: dict[str, Any], **options: Any) -> Reply:
        """Refund an amount that may equal an earlier refund's, and confirm that it is meant."""
        expected = {"expected_amount_refunded": self.order(order_id)["amount_refunded"]}
        return self.order_action(order_id, "refund", body | expected, **options)

    def order(self, order_id: str) -> dict[str, Any]:
        body: dict[str, Any] = self.get(f"{{m}}/orders/{order_id}").json()
        return body

    def post_event(self, event: dict[str, Any]) -> Reply:
        """Post a Stripe event, signed with the merchant's webhook secret."""
        raw = json.dumps(event).encode()
        return self.call(
            "POST",
            f"/handlers/stripe/{self.id}/events",
            raw=raw,
            headers={"Stripe-Signature": signature(raw, "whsec_test", int(time.time()))},
        )

    def post_events(self, stripe: SandboxControl, *types: str) -> list[Reply]:
        """Post all of the account's Stripe events in order, or only those of these types."""
        events = [
            event for event in stripe.events(self.account) if not types or event["type"] in types
        ]
        return [self.post_event(event) for event in events]

    def refund_in_dashboard(
        self, stripe: SandboxControl, order_id: str, amount: int | None = None
    ) -> dict[str, Any]:
        """Refund an order's payment in the Stripe dashboard, and return the refund."""
        payment = self.order(order_id)["payment"]["reference"]
        return stripe.dashboard_refund(payment, amount, account=self.account)

    def apply_due_events(self) -> None:
        """Make the deferred provider events due, and apply them as a worker would."""
        waiting = ProviderEvent.objects.filter(merchant=self.id, processed_at=None)
        waiting.update(due_at=database_now() - timedelta(days=1))
        recover_due_events(time_limit=timedelta(minutes=5))

    def another_key(self, role: str, name: str = "") -> str:
        """Create and return another API key for the merchant."""
        created = create_api_key(
            merchant_id=self.id, role=role, name=name, actor="system:tests", now=timezone.now()
        )
        return created[0]

    def set_stripe_key(self, account: str) -> None:
        """Give the merchant another Stripe key, of the same account or of another one."""
        row = self.stripe_credential()
        row.sealed.pop("secret_key", None)
        row.sealed |= encrypt_values({"secret_key": account})
        row.updated_at = Now()
        row.save()

    def stripe_credential(self) -> ProviderCredential:
        return ProviderCredential.of(Merchant(id=self.id), "stripe")

    def let_time_pass(self, seconds: float) -> None:
        """Move the timestamps in `AGEING` into the past.

        Rows are updated one at a time, because locking several could deadlock with the service.
        """
        interval = f"{seconds} seconds"
        with connection.cursor() as cursor:
            for (table, owner), columns in AGEING.items():
                cursor.execute(f"SELECT id FROM {table} WHERE {owner} = %s", [self.id])  # noqa: S608
                assignments = ", ".join(f"{column} = {column} - %s::interval" for column in columns)
                for (row_id,) in cursor.fetchall():
                    statement = f"UPDATE {table} SET {assignments} WHERE id = %s"  # noqa: S608
                    cursor.execute(statement, [*[interval] * len(columns), row_id])

    def orders(self, **filters: str) -> list[dict[str, Any]]:
        return self._all("orders", filters)

    def operations(self, **filters: str) -> list[dict[str, Any]]:
        """Return the merchant's operations, newest first."""
        return self._all("operations", filters)

    def mutations(self, **filters: str) -> list[dict[str, Any]]:
        """Return the merchant's audit log, oldest first."""
        return self._all("mutations", filters)

    def _all(self, name: str, filters: dict[str, str]) -> list[dict[str, Any]]:
        """Return the rows of every page of a list."""
        rows: list[dict[str, Any]] = []
        cursor: dict[str, str] | None = {}
        while cursor is not None:
            query = urlencode({"limit": 100, **filters, **cursor})
            page = self.get(f"{{m}}/{name}?{query}").json()
            rows += page["data"]
            cursor = {"cursor": page["next_cursor"]} if page["next_cursor"] else None
        return rows


def open_shop(
    name: str,
    *,
    handlers: tuple[str, ...] = ("stripe",),
    sandbox: SandboxControl | None = None,
    **options: str,
) -> Shop:
    """Create a merchant whose id begins with the name, with accounts at only these simulators."""
    merchant_id, has_stripe = f"{name}-{secrets.token_hex(4)}", "stripe" in handlers
    keys = create_merchant(
        merchant_id=merchant_id,
        name=name.title(),
        currency="usd",
        stripe_secret_key=f"sk_test_{merchant_id.replace('-', '')}" if has_stripe else "",
        stripe_webhook_secret="whsec_test" if has_stripe else "",
        confirm=options.get("confirm", "automatic"),
        idempotency=options.get("idempotency", "required"),
        time_zone=options.get("time_zone", "UTC"),
        order_payments=options.get("order_payments", "one"),
    )
    shop = Shop(merchant_id, keys, handlers=handlers, sandbox=sandbox)
    for handler in set(handlers) - {"stripe"}:
        values = shop.provider(handler).credentials()
        save_credentials(merchant_id=merchant_id, handler=handler, values=values)
    return shop


def open_shop_at(variant: Variant, name: str = "acme", **options: Any) -> Shop:
    """Create a merchant whose only provider account is of this variant."""
    shop = open_shop(name, handlers=(variant.handler,), **options)
    if variant.options:
        shop.provider().configure(**variant.options)
    if variant.options or variant.credentials:
        values = shop.provider().credentials() | variant.credentials
        save_credentials(merchant_id=shop.id, handler=variant.handler, values=values)
    return shop


def new_key(name: str = "key") -> str:
    """Return a unique idempotency key."""
    return f"{name}-{secrets.token_hex(6)}"

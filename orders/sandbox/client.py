"""A Python client for the sandbox's control API, for tests, benchmarks and the demo."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any

import requests
from requests.adapters import HTTPAdapter

from .provider_client import ProviderControl
from .spending_client import ConnectControl, IssuingControl
from .summary import Summary
from .woocommerce_client import ShopControl

TIMEOUT = 600.0  # request timeout in seconds; longer than any wait below
MAX_IDLE_CONNECTIONS = 64


class SandboxError(Exception):
    """A control request returned an error."""


@lru_cache(maxsize=16)
def _transport(base_url: str, process_id: int) -> tuple[HTTPAdapter, Mapping[str, Any]]:
    """Return a sandbox's connection pool, and the environment's proxy and TLS options for it.

    Setting them up costs more than a request. A forked process must not share its parent's pool.
    """
    options = requests.Session().merge_environment_settings(base_url, {}, None, None, None)
    return HTTPAdapter(pool_maxsize=MAX_IDLE_CONNECTIONS), options


class SandboxControl:
    """Controls one running sandbox. Outside `provider`, `account` is a Stripe secret key."""

    def __init__(self, base_url: str, *, timeout: float = TIMEOUT) -> None:
        self.base_url = base_url.rstrip("/")
        self._timeout = timeout

    def api_base(self, handler: str) -> str:
        """Return the URL of a handler's simulator."""
        return self.base_url if handler == "stripe" else f"{self.base_url}/{handler}"

    def provider(self, handler: str, account: str | None = None) -> ProviderControl:
        """Return the controls that all simulators have, bound to one of them and an account."""
        return ProviderControl(self, handler, account)

    def connect(self, account: str | None = None) -> ConnectControl:
        """Return the controls of a Stripe account's connected accounts and transfers."""
        return ConnectControl(self, "stripe", account)

    def issuing(self, account: str | None = None) -> IssuingControl:
        """Return the controls of a Stripe account's issued cards."""
        return IssuingControl(self, "stripe", account)

    def woocommerce(self, name: str) -> ShopControl:
        """Return the controls of a simulated WooCommerce shop, which exists from its first use."""
        return ShopControl(self, name)

    def call(
        self,
        method: str,
        path: str,
        body: dict[str, Any] | None = None,
        query: dict[str, Any] | None = None,
    ) -> Any:
        """Call any route below `/_sandbox/`, omitting fields that are None; return its JSON."""
        fields = body and {name: value for name, value in body.items() if value is not None}
        return self._call(method, path, fields, query)

    def _call(
        self, method: str, path: str, body: Any = None, query: dict[str, Any] | None = None
    ) -> Any:
        """Send one control request and return its JSON.

        Raises: SandboxError with the sandbox's reason.
        """
        url = f"{self.base_url}/_sandbox/{path}"
        request = requests.PreparedRequest()
        request.prepare(method, url, json=body, params=query)
        adapter, options = _transport(self.base_url, os.getpid())
        response = adapter.send(request, timeout=self._timeout, **options)
        if response.status_code != 200:
            raise SandboxError(f"{method} {path}: {response.status_code} {response.text}")
        return response.json()

    def fault(self, action: str, *, times: int | None = 1, **settings: Any) -> str:
        """Set a fault and return its id; `times=None` until it is cleared.

        Matches: handler (default stripe), kind, method, path (with *), account, payment_method,
        idempotency_key, metadata, nth, percent, seed.
        Settings: when, ms, gate, status, type, code, message, body, html, headers, kept.
        """
        body = {name: value for name, value in settings.items() if value is not None}
        return str(self._call("POST", "faults", {**body, "action": action, "times": times})["id"])

    def faults(self) -> list[dict[str, Any]]:
        """List the configured faults with their hit counts."""
        return list(self._call("GET", "faults")["data"])

    def clear_faults(self, object_id: str | None = None) -> None:
        """Remove one fault, or all."""
        self._call("DELETE", f"faults/{object_id}" if object_id else "faults")

    def gate(
        self, name: str, *, when: str = "before", times: int | None = None, **match: Any
    ) -> str:
        """Hold matching requests at a gate, before or after they act; return the fault's id."""
        return self.fault("gate", times=times, gate=name, when=when, **match)

    def waiting_at(self, name: str, *, at_least: int = 0, timeout: float = 300.0) -> int:
        """Return the number of requests at the gate, after waiting for `at_least` to arrive."""
        query = {"at_least": at_least, "timeout_ms": int(timeout * 1000)} if at_least else None
        return int(self._call("GET", f"gates/{name}", query=query)["waiting"])

    def open_gate(self, name: str, count: int | None = None) -> int:
        """Release `count` requests, or leave the gate open; return the number released."""
        return int(self._call("POST", f"gates/{name}/open", {"count": count})["released"])

    def close_gate(self, name: str) -> None:
        """Hold matching requests again."""
        self._call("POST", f"gates/{name}/close")

    def requests(self, **match: Any) -> list[dict[str, Any]]:
        """List requests, oldest first: `account=`, `path=`, `idempotency_key=`, `state=`, …"""
        return list(self._call("GET", "requests", query=match)["data"])

    def summary(
        self, account: str | None = None, *, metadata: dict[str, str] | None = None
    ) -> Summary:
        """Count and sum payments and refunds, as the sandbox recorded them."""
        query: dict[str, Any] = {"account": account}
        query.update({f"metadata[{name}]": value for name, value in (metadata or {}).items()})
        return Summary(**self._call("GET", "summary", query=query))

    def reset(self, account: str | None = None) -> None:
        """Reset one account, or the whole sandbox."""
        self._call("POST", "reset", {"account": account})

    def shift_clock(self, seconds: float) -> int:
        """Move the sandbox's clock; return its new time."""
        return int(self._call("POST", "clock", {"shift_s": seconds})["now"])

    def reset_clock(self) -> None:
        """Reset the sandbox's clock to the system time."""
        self._call("POST", "clock", {"offset_s": 0})

    def default_delay(self, ms: int) -> None:
        """Delay every API request."""
        self._call("POST", "default_delay", {"ms": ms})

    def settings(self, **values: int | None) -> dict[str, Any]:
        """Change default_delay_ms, idempotency_keep_s or refund_settles_after_ms (None: never)."""
        return dict(self._call("POST", "settings", values))

    def configure_account(self, account: str, **options: bool | list[str]) -> dict[str, Any]:
        """Set `charges_enabled`, `insufficient_balance` or `legacy_partial_capture`.

        `payment_methods` lists the enabled bank methods.
        Turning `insufficient_balance` off completes the refunds that were waiting for funds.
        """
        return dict(self._call("POST", "account", {"account": account, **options}))

    def restricted_key(self, account: str, *, without: Iterable[str] = ()) -> str:
        """Return an `rk_test_…` key that lacks the given permissions, such as `refunds:write`."""
        body = {"account": account, "without": list(without)}
        return str(self._call("POST", "restricted_keys", body)["key"])

    def saved_card(self, account: str, card: str = "pm_card_visa") -> tuple[str, str]:
        """Return the ids of a new customer and of a payment method attached to it."""
        saved = self._call("POST", "saved_cards", {"account": account, "card": card})
        return saved["customer"], saved["token"]

    def payment_method(self, account: str, card: str = "pm_card_visa", type: str = "card") -> str:  # noqa: A002
        """Return a single-use `pm_…`. Only cards, Link and bank methods can pay."""
        body = {"account": account, "card": card, "type": type}
        return str(self._call("POST", "payment_methods", body)["token"])

    def wallet_token(
        self, account: str, wallet: str = "google_pay", card: str = "pm_card_visa"
    ) -> str:
        """Return a single-use `tok_…` from `google_pay` or `apple_pay`."""
        body = {"account": account, "wallet": wallet, "card": card}
        return str(self._call("POST", "wallet_tokens", body)["token"])

    def shared_token(
        self,
        account: str,
        *,
        max_amount: int,
        currency: str = "usd",
        card: str = "pm_card_visa",
        expires_at: int | None = None,
    ) -> str:
        """Return an `spt_…` for one payment. `expires_at` is in Unix seconds."""
        limits = {"max_amount": max_amount, "currency": currency, "expires_at": expires_at}
        body = {"account": account, "card": card, **limits}
        return str(self._call("POST", "shared_tokens", body)["token"])

    def revoke_shared_token(self, token: str) -> dict[str, Any]:
        return dict(self._call("POST", f"shared_tokens/{token}/revoke"))

    def authenticate(
        self, payment_intent: str, *, succeed: bool = True, **options: bool
    ) -> dict[str, Any]:
        """Complete or fail a 3-D Secure challenge, also after a failed one; return the intent.

        It also ends a payment at a bank, which takes the options `late` and `processing`.
        """
        body = {"succeed": succeed, **options}
        return dict(self._call("POST", f"authenticate/{payment_intent}", body))

    def complete_deferred(self, account: str) -> list[dict[str, Any]]:
        """Execute the requests that `error_then_complete` deferred; return their results."""
        return list(self._call("POST", "deferred/complete", {"account": account})["data"])

    def open_review(self, payment_intent: str) -> dict[str, Any]:
        return dict(self._call("POST", "reviews", {"payment_intent": payment_intent}))

    def close_review(self, review_id: str, reason: str = "approved") -> dict[str, Any]:
        return dict(self._call("POST", f"reviews/{review_id}/close", {"reason": reason}))

    def early_fraud_warning(self, payment_intent: str) -> dict[str, Any]:
        return dict(self._call("POST", "early_fraud_warnings", {"payment_intent": payment_intent}))

    def dispute(
        self,
        payment_intent: str,
        *,
        reason: str = "fraudulent",
        amount: int | None = None,
        account: str | None = None,
        is_charge_refundable: bool | None = None,
    ) -> dict[str, Any]:
        """Open a dispute on a payment; reason `inquiry` for an inquiry."""
        body = {
            "payment_intent": payment_intent,
            "reason": reason,
            "amount": amount,
            "account": account,
            "is_charge_refundable": is_charge_refundable,
        }
        return dict(self._call("POST", "disputes", body))

    def move_dispute(
        self, object_id: str, status: str, *, is_charge_refundable: bool | None = None
    ) -> dict[str, Any]:
        """Set a dispute's status: won, lost, under_review, warning_closed …"""
        body = {"status": status, "is_charge_refundable": is_charge_refundable}
        return dict(self._call("POST", f"disputes/{object_id}", body))

    def end_refund(
        self, object_id: str, status: str, *, failure_reason: str | None = None
    ) -> dict[str, Any]:
        """Set a refund's status: pending, succeeded, failed or canceled."""
        body = {"status": status, "failure_reason": failure_reason}
        return dict(self._call("POST", f"refunds/{object_id}", body))

    def dashboard_refund(
        self, payment_intent: str, amount: int | None = None, *, account: str | None = None
    ) -> dict[str, Any]:
        """Simulate a refund made in the Stripe Dashboard, outside Sarvex."""
        body = {"payment_intent": payment_intent, "amount": amount, "account": account}
        return dict(self._call("POST", "dashboard/refund", body))

    def pay_out(
        self, account: str, *, amount: int | None = None, currency: str = "usd"
    ) -> list[dict[str, Any]]:
        """Pay out an account's balance, one payout for each currency, or manually an `amount`."""
        body = {"account": account, "amount": amount, "currency": currency}
        return list(self._call("POST", "payouts", body)["data"])

    def return_payout(self, payout: str, status: str = "failed") -> dict[str, Any]:
        """Mark a payout as failed or canceled, which returns its amount to the balance."""
        return dict(self._call("POST", f"payouts/{payout}", {"status": status}))

    def expire(self, payment_intent: str, *, canceled: bool = True) -> dict[str, Any]:
        """Expire an authorisation. Its intent is cancelled only if `canceled` is set."""
        return dict(self._call("POST", f"expire/{payment_intent}", {"canceled": canceled}))

    def register_webhook(
        self, url: str, secret: str, *, account: str | None = None, events: list[str] | None = None
    ) -> str:
        """Register a webhook URL for one account or all; return the endpoint's id."""
        body = {"url": url, "secret": secret, "account": account, "events": events}
        return str(self._call("POST", "webhooks", body)["id"])

    def remove_webhooks(self, object_id: str | None = None) -> None:
        """Remove one endpoint, or all."""
        self._call("DELETE", f"webhooks/{object_id}" if object_id else "webhooks")

    def webhooks(self, *, settled_within: float | None = None) -> dict[str, Any]:
        """Return endpoints and deliveries; wait up to `settled_within` seconds for pending ones."""
        ms = None if settled_within is None else int(settled_within * 1000)
        return dict(self._call("GET", "webhooks", query={"settled_within_ms": ms}))

    def hold_webhooks(self) -> None:
        """Hold back every event from now on."""
        self._call("POST", "webhooks/hold")

    def release_webhooks(self, *, order: str = "as_made", copies: int = 1) -> int:
        """Send held events `copies` times (0 drops them): as_made or reversed."""
        body = {"order": order, "copies": copies}
        return int(self._call("POST", "webhooks/release", body)["released"])

    def lose_held_webhooks(self) -> int:
        """Drop the held events and stop holding; return how many were dropped."""
        return int(self._call("POST", "webhooks/forget")["lost"])

    def forge_event(self, **settings: Any) -> int:
        """Send a made-up or wrongly signed event; return the receiver's HTTP status."""
        return int(self.call("POST", "webhooks/forge", settings)["status"])

    def resend_event(
        self, event: str, *, times: int = 1, parallel: bool = False, account: str | None = None
    ) -> list[dict[str, Any]]:
        """Send an event again, and return its deliveries."""
        body = {"event": event, "times": times, "parallel": parallel, "account": account}
        return list(self._call("POST", "webhooks/resend", body)["deliveries"])

    def events(self, account: str | None = None) -> list[dict[str, Any]]:
        """List events, oldest first."""
        return list(self._call("GET", "events", query={"account": account})["data"])

"""Assertions for API errors and for the absence of side effects."""

from __future__ import annotations

from typing import Any

from orders.errors import ERROR_TYPES, PROBLEM_TYPE
from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Reply, Shop, new_key

PAY: dict[str, Any] = {"payment": {"handler": "stripe", "token": "pm_card_visa"}}


def problem(response: Reply, code: str) -> dict[str, Any]:
    """Assert that the response is a complete problem document with this code; return its body."""
    assert response.headers["Content-Type"] == PROBLEM_TYPE, response.content[:300]
    body: dict[str, Any] = response.json()
    kind = ERROR_TYPES[code]
    assert (body["code"], response.status) == (code, kind.status), body
    assert body["status"] == response.status
    assert body["type"] == f"urn:sarvex:problem:{code}"
    assert body["title"] == kind.title
    assert body["detail"]
    assert body["retryable"] is kind.retryable
    assert body["request_id"] == response.headers["Request-Id"] != ""
    assert ("Retry-After" in response.headers) is kind.retryable
    assert response.headers["Cache-Control"] == "no-store"
    return body


def assert_no_effect(shop: Shop, stripe: SandboxControl, checkout: str, key: str) -> None:
    """Assert that rejected requests had no effect, and that their key can still be used."""
    assert shop.operations() == []
    assert stripe.requests(account=shop.account) == []
    assert shop.get(f"{{m}}/idempotency-keys/{key}").status == 404
    paid = shop.complete(checkout, key)
    assert (paid.status, paid.replayed) == (200, False), paid.content
    assert shop.complete(checkout, key).replayed
    assert stripe.summary(shop.account).charges == 1


def create(shop: Shop, body: Any = None, **options: Any) -> Reply:
    """Send an arbitrary body to create a checkout."""
    return shop.call("POST", "/checkout", body, role="merchant", **options)


def complete_raw(shop: Shop, checkout: str, key: str | None = None, **options: Any) -> Reply:
    """Send an arbitrary body to complete a checkout."""
    key = new_key() if key is None else key
    return shop.call("POST", f"/checkout/{checkout}/complete", key=key, **options)


def unknown_reason(response: Reply) -> str:
    """Return the error code of a 202, which explains why the outcome is unknown."""
    assert response.status == 202, response.content
    code: str = response.json()["error"]["code"]
    return code

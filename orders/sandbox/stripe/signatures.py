"""Stripe's webhook signatures."""

from __future__ import annotations

import hashlib
import hmac

AGENT = "Stripe/1.0 (+https://stripe.com/docs/webhooks)"


def signature(body: bytes, secret: str, timestamp: int) -> str:
    """Return Stripe's signature of a body (https://docs.stripe.com/webhooks#verify-manually)."""
    signed_payload = f"{timestamp}.".encode() + body
    digest = hmac.new(secret.encode(), signed_payload, hashlib.sha256).hexdigest()
    return f"t={timestamp},v1={digest}"


def webhook_headers(signed: str) -> dict[str, str]:
    return {
        "Content-Type": "application/json; charset=utf-8",
        "Stripe-Signature": signed,
        "User-Agent": AGENT,
    }

"""Idempotency keys for the operations that no client requests."""

from __future__ import annotations

from hashlib import sha256

from idempotency.responses import Claim
from orders.models import Card

ACTOR = "system:cards"


def internal_claim(card: Card, name: str, *, route: str, request_id: str = "") -> Claim:
    """Return the claim on `sarvex:card:{name}`. Clients cannot use keys with this prefix."""
    key = f"sarvex:card:{name}"
    return Claim(
        merchant=card.merchant_id,
        key=key,
        actor=ACTOR,
        fingerprint=sha256(key.encode()).hexdigest(),
        route=route,
        subject=card.id,
        request_id=request_id,
    )

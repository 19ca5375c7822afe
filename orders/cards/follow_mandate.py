"""Freeze or close a mandate's cards when it is suspended or revoked."""

from __future__ import annotations

from datetime import datetime

from idempotency.answers import Claim
from orders.models import Mandate


def follow_mandate(mandate: Mandate, claim: Claim, *, now: datetime) -> None:
    """Lock and write the cards inside the transaction that has changed the locked mandate."""

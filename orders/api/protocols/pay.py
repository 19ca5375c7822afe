"""Read the payment of a request to complete a checkout."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from orders.checkouts.complete_checkout import Payment
from orders.errors import Invalid
from orders.handlers.registry import known_handlers


def payment_of(fields: Mapping[str, Any]) -> Payment | None:
    """Return the payment in a validated `CompleteInput`. Raises `Invalid`."""
    payment = Payment(**fields["payment"]) if "payment" in fields else None
    if payment and payment.handler not in known_handlers():
        raise Invalid(
            "Unknown payment handler.",
            errors={"payment.handler": [f"Must be one of: {', '.join(known_handlers())}."]},
        )
    return payment

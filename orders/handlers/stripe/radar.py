"""Stripe Radar's fraud warnings for a payment."""

from __future__ import annotations

from typing import Any

import stripe
import structlog

from orders.handlers.base import ProviderUnreadable
from orders.handlers.stripe.documents import id_of
from orders.handlers.stripe.lists import Listing, wrap_read_errors

log = structlog.get_logger(__name__)


def fraud_warning(client: stripe.StripeClient, intent: dict[str, Any]) -> str | None:
    """Return `early_fraud_warning`, `review` or empty; None if Radar cannot be read."""
    warnings = Listing(
        client,
        "/v1/radar/early_fraud_warnings",
        payment_intent=id_of(intent),
    )
    review = id_of(intent.get("review"))
    try:
        with wrap_read_errors():
            if any(warnings):
                return "early_fraud_warning"
            return "review" if review and client.v1.reviews.retrieve(review).open else ""
    except ProviderUnreadable as error:
        log.warning("stripe_radar_not_read", payment=id_of(intent), reason=str(error))
        return None

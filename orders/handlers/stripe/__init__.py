"""The Stripe handler, the only package that uses Stripe's SDK."""

from __future__ import annotations

from orders.handlers.stripe.handler import StripeHandler

__all__ = ["StripeHandler"]

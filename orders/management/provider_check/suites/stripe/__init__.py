"""Stripe's probes. The test values are from https://docs.stripe.com/testing."""

from __future__ import annotations

from orders.management.provider_check.probes import Suite
from orders.management.provider_check.suites.stripe import banks, cards, page, payments, payouts

suite = Suite(
    probes=[
        probe for part in (payments, page, banks, cards, payouts) for probe in part.suite.probes
    ]
)

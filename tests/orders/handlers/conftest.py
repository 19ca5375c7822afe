"""The contract's provider: each variant of each handler in turn."""

from __future__ import annotations

import pytest

from tests.orders.handlers.providers import Provider
from tests.support.providers.variants import STRIPE, VARIANTS
from tests.support.shops.shop import open_shop_at


@pytest.fixture(params=VARIANTS)
def provider(request, stripe):
    variant = VARIANTS[request.param]
    return Provider(open_shop_at(variant, sandbox=stripe), variant)


@pytest.fixture
def stripe_provider(stripe):
    """An account at Stripe's simulator, for tests of Stripe alone."""
    return Provider(open_shop_at(STRIPE, sandbox=stripe))

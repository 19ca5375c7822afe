from __future__ import annotations

import pytest

from tests.support.shops.shop import open_shop


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("paypal",))


@pytest.fixture
def paypal(shop):
    return shop.provider()

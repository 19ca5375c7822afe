from __future__ import annotations

import pytest

from orders.handlers.shop_pay import charges
from tests.support.shops.shop import open_shop


@pytest.fixture
def shop(stripe, monkeypatch):
    monkeypatch.setattr(charges, "POLL_DELAYS", (0, 0))
    return open_shop("acme", handlers=("shop_pay",))

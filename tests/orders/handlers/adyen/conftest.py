from __future__ import annotations

import pytest

from tests.support.shops.shop import open_shop


@pytest.fixture
def shop(stripe):
    """A merchant whose only provider is the Adyen simulator."""
    return open_shop("acme", handlers=("adyen",))

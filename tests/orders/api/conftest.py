"""A shared merchant for tests of rejected requests."""

from __future__ import annotations

import pytest

from tests.support.shops.shop import Shop, open_shop


@pytest.fixture(scope="module")
def shared_shop(database: str) -> Shop:
    """Create one merchant per file. Tests may add checkouts to it, but no operations."""
    return open_shop("quiet")

"""Merchants with each kind of Braintree account."""

from __future__ import annotations

import pytest

from tests.orders.handlers.braintree.steps import reconfigure
from tests.support.shops.shop import open_shop


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("braintree",))


@pytest.fixture
def braintree(shop):
    return shop.provider()


@pytest.fixture
def with_keys(shop, braintree):
    braintree.configure(api_request_key=True)
    reconfigure(shop)


@pytest.fixture(params=["without_keys", "with_keys"])
def either_account(request, shop):
    if request.param == "with_keys":
        request.getfixturevalue("with_keys")

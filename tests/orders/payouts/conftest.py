import pytest

from tests.support.shops.shop import open_shop
from tests.support.spending.payouts import new_payee


@pytest.fixture
def payee(acme):
    return new_payee(acme)


@pytest.fixture
def paypal_payee(stripe):
    return new_payee(open_shop("acme", handlers=("paypal",)))

import pytest

from tests.payouts import new_payee
from tests.shop import open_shop


@pytest.fixture
def payee(acme):
    return new_payee(acme)


@pytest.fixture
def paypal_payee(stripe):
    return new_payee(open_shop("acme", handlers=("paypal",)))

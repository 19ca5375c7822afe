import pytest

from tests.orders.pages.store.rows import forget_stores
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.users import member_of


@pytest.fixture(autouse=True)
def no_stores_left():
    yield
    forget_stores()


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")

import pytest

from tests.support.shops.users import member_of


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")

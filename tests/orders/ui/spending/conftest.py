import pytest

from tests.users import member_of


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")

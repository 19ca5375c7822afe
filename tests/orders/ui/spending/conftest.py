import pytest

from tests.people import member_of


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")

import pytest

from tests.http_store import http_store  # noqa: F401
from tests.people import member_of


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")

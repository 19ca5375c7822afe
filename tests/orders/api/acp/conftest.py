import pytest

from tests.protocols.acp import Acp
from tests.support.shops.stores import add_product


@pytest.fixture
def acp(acme):
    """A client for a shop that has ten mugs at 15.00."""
    add_product(acme)
    return Acp(acme)

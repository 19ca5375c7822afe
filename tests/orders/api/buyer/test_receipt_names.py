"""The buyer's name follows a corrected recipient, but never another person."""

import pytest

from orders.models import CheckoutSession
from tests.support.buyers.budgets import stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.shops.stores import open_cart

pytestmark = pytest.mark.slow


def name_after(shop, old, new, **fields):
    buyer, address = {"name": old, "email": EMAIL}, ADDRESS | {"name": old}
    cart = open_cart(stocked(shop), buyer=buyer, shipping_address=address)
    Tab(shop, cart).submit(email=EMAIL, **ADDRESS | {"name": new}, **fields)
    return CheckoutSession.objects.get(id=cart).buyer["name"]


@pytest.mark.parametrize(
    ("old", "new", "follows"),
    [
        ("Jon Smyth", "John Smith", True),
        ("Eva", "Eva Roth", True),
        ("John Smith", "Jane Smith", False),
        ("Anna Schneider", "Paul Schneider", False),
        ("Jan van der Berg", "Eva van der Berg", False),
    ],
)
def test_follows_only_a_correction(acme, old, new, follows):
    untouched = {"buyer_name": old, "initial-buyer_name": old}

    assert name_after(acme, old, new, **untouched) == (new if follows else old)


def test_never_follows_a_saved_address(acme):
    assert name_after(acme, "Daniel Roth", "Daniela Roth") == "Daniel Roth"

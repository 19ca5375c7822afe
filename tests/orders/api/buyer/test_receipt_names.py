"""A new recipient's name reaches the receipt only if the buyer chooses it."""

import pytest

from orders.models import CheckoutSession
from tests.support.buyers.budgets import stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.shops.stores import open_cart

pytestmark = pytest.mark.slow


QUESTION = "Choose your own name"


def tab_of(shop, name):
    buyer, address = {"name": name, "email": EMAIL}, ADDRESS | {"name": name}
    cart = open_cart(stocked(shop), buyer=buyer, shipping_address=address)
    return cart, Tab(shop, cart)


def names_of(cart):
    checkout = CheckoutSession.objects.get(id=cart)
    return checkout.buyer["name"], checkout.shipping_address["name"]


@pytest.mark.sample("True-Daniela Roth")
@pytest.mark.parametrize("new", ["Daniela Roth", "Daniel Wrote", "Ida Lang"])
@pytest.mark.parametrize("is_gift", [False, True])
def test_the_buyer_says_whose_name_it_is(acme, new, is_gift):
    old = "Daniel Roth"
    (cart, tab), address = tab_of(acme, old), ADDRESS | {"name": new, "email": EMAIL}
    address |= {"buyer_name": old, "initial-buyer_name": old}

    tab.submit(**address)
    assert (QUESTION in tab.text, names_of(cart)) == (True, (old, old))
    tab.submit(**address, receipt_name="")
    assert (QUESTION in tab.text, names_of(cart)) == (True, (old, old))
    tab.submit(**address, receipt_name=old if is_gift else new)

    assert (QUESTION in tab.text, names_of(cart)) == (False, (old if is_gift else new, new))


@pytest.mark.extended
def test_never_follows_a_saved_address(acme):
    cart, tab = tab_of(acme, "Daniel Roth")

    tab.submit(email=EMAIL, **ADDRESS | {"name": "Daniela Roth"})

    assert names_of(cart) == ("Daniel Roth", "Daniela Roth")

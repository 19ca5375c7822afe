"""Erase the purchases that name a buyer but have no email, such as an unpaid payment link."""

import re

import pytest

from orders.models import CheckoutSession, Order
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.pages.test_payment_links import NEW, link_in, quantities
from tests.orders.ui.conftest import in_both_uis, sign_in_to
from tests.support.buyers.buyer import ADDRESS, add_public_keys
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

EMAIL = "quilla@example.com"
ORDERS = {"pages": "/orders/", "admin": "/admin/purchases/"}


@pytest.fixture
def manager(acme):
    add_public_keys(acme)
    add_product(acme)
    return member_of(acme, "manager")


def link_for(manager, name):
    page = manager.do(NEW, **quantities(MUG=1), name=name)
    return re.search(r"cs_[0-9a-f]{32}", link_in(page))[0]


@pytest.mark.fast
def test_a_buyers_erasure_finds_their_unpaid_link(acme, manager):
    own, other = link_for(manager, "quilla zarnowitz"), link_for(manager, "Quilla Other")
    acme.bought(buyer={"email": EMAIL, "name": "Quilla Zarnowitz"})

    erase(acme.id, "--email", EMAIL, "--yes", "--force")

    assert own not in manager.see("/orders/search?q=Zarnowitz")
    assert places(everything(), ["Zarnowitz"]) == set()
    statuses = dict(CheckoutSession.objects.values_list("id", "status"))
    assert (statuses[own], statuses[other]) == ("canceled", "open")


def test_a_namesakes_order_and_cart_stay(acme):
    name = {"name": "Orsolya Brandvold"}
    order_id = acme.bought(buyer=name)
    cart = acme.checkout(buyer=name | {"email": "other@example.com"})
    acme.bought(buyer={"email": EMAIL}, shipping_address=ADDRESS | name)
    unpaid = acme.checkout(shipping_address=ADDRESS | name)

    output = erase(acme.id, "--email", EMAIL, "--yes", "--force")

    order, checkouts = Order.objects.get(id=order_id), CheckoutSession.objects.in_bulk()
    assert (order.buyer, checkouts[cart].status) == (name, "open")
    assert f"{order.checkout_id}, which has the same name" in output
    assert "name" not in checkouts[unpaid].shipping_address


@pytest.mark.sample("admin")
@in_both_uis
def test_a_purchases_page_erases_it(acme, manager, ui):
    checkout_id, user = link_for(manager, "Ilmari Vantongeren"), sign_in_to(ui, acme).session
    page = f"{ORDERS[ui]}{checkout_id}{'/' if ui == 'admin' else ''}"
    path = re.search(r'href="(\S*erase\S*)"', user.see(page))[1]
    assert "Ilmari Vantongeren" in user.see(path)
    form = user.form(path)

    result, replay = user.send(path, form).text, user.send(path, form).text

    assert "personal data is erased" in result
    assert "This form was already submitted" in replay
    assert places(everything(), ["Vantongeren"]) == set()
    assert "erase-customer" not in user.see(page)

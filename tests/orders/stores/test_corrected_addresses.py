"""A store's staff correct a mistyped address there, and the buyer's assistant stops using it."""

from functools import partial

import pytest
from django.db.models.functions import Now

from orders.models import Store
from orders.stores.sender import sync_due
from tests.orders.buyers.test_addresses import buyer_orders, default_of, is_approved
from tests.orders.stores.test_following import shop, sync  # noqa: F401
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.buyer import ADDRESS, add_public_keys
from tests.support.shops.http_store import http_store  # noqa: F401

pytestmark = pytest.mark.slow


def add_street(order_id, street, body):
    for order in filter(None, [body.get("order"), *body.get("orders", ())]):
        if order["order_id"] == order_id:
            order["shipping_address"] = ADDRESS | {"line1": street}


@pytest.fixture(params=["woocommerce", "http"])
def correct_street(request, alone, acme):
    def correct(row, street):
        if request.param == "woocommerce":
            store.edit_order(row.stored_id, shipping={"address_1": street})
        else:
            store.edit("", partial(add_street, row.order_id, street), times=100)
            store.set_status(row.order_id, "open")
        Store.objects.update(poll_due_at=Now())
        sync_due(), sync_due()

    if request.param == "woocommerce":
        request.getfixturevalue("shop")
        store = request.getfixturevalue("woo")
    else:
        store = request.getfixturevalue("http_store")
        store.connect(acme)
        store.set_product("MUG", 999)
    add_public_keys(acme)
    return correct


def test_the_old_address_is_removed_once(acme, correct_street):
    assistant = Assistant.of(acme)
    row = sync(buyer_orders(assistant, ADDRESS, budget="500", default_address=True))
    assert (default_of(assistant), is_approved(assistant, ADDRESS)) == (ADDRESS, True)

    correct_street(row, "11 Main Street")

    assert (default_of(assistant), is_approved(assistant, ADDRESS)) == (None, False)
    buyer_orders(assistant, ADDRESS, 2, default_address=True)
    sync(row.order_id)
    assert default_of(assistant) == ADDRESS

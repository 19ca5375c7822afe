"""Buy through Sarvex from a shop that adds fees."""

from contextlib import contextmanager

from django.utils import timezone

from orders.models import Store
from orders.stores.connect import set_store
from orders.stores.sender import sync_due
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, stop_calling


@contextmanager
def connected(acme, options):
    now = timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    try:
        yield
    finally:
        stop_calling(Store.objects.filter(merchant_id=acme.id))


def buy(acme, **fields):
    """Return the checkout and its order's id, once the shop has the order."""
    checkout = create_cart(acme, **fields).json()
    response = acme.complete(checkout["id"], new_key())
    assert response.status == 200, response.content
    sync_due()
    return checkout, response.json()["order_id"]

"""A store ships the units of a failed refund, and the manager is warned before refunding them."""

import pytest

from orders.models import StoreOrder
from orders.stores.sender import sync_due
from tests.orders.fulfilment.test_failed_refunds import fail_refund
from tests.support.shops.http_store import http_store  # noqa: F401


@pytest.mark.extended
def test_the_manager_is_asked_to_check_the_parcel(acme, stripe, http_store, manager):  # noqa: F811
    http_store.connect(acme)
    http_store.edit("order.", lambda body: body["order"].pop("holds_reference"), times=100)
    order_id = fail_refund(acme, stripe, "pending")
    sync_due(merchant_id=acme.id)
    http_store.ship(order_id)
    StoreOrder.wake(StoreOrder.objects.filter(order=order_id))
    sync_due(merchant_id=acme.id)

    for path in ("", "/paid-another-way", "/refund"):
        manager.go(f"/orders/{order_id}{path}")
        manager.see("Check what the buyer received")
        manager.examine()

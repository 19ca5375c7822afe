"""Erasing a buyer clears the texts of their requests."""

import pytest

from orders.webhooks.publish import publish_events
from tests.orders.erasure.scans import erase, everything, places
from tests.support.buyers.order_requests import decide, requested
from tests.support.shops.vat_shop import BUYER, buy_items

pytestmark = pytest.mark.slow


@pytest.mark.usefixtures("alone")
def test_the_reason_and_the_reply_are_erased_everywhere(acme):
    order_id, terms = buy_items(acme), ["hospital", "recovery"]
    request = requested(acme, order_id, reason="I am in hospital.")
    decide(acme, request, "decline", message="A quick recovery to you.")
    acme.order_action(order_id, "ship")
    while publish_events():
        pass
    assert "orders_merchantevent.body" in places(everything(), terms)

    erase(acme.id, "--email", BUYER["email"], "--yes")

    assert places(everything(), terms) == set()

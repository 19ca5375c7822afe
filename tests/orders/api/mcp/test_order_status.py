"""Every tool reports an order's current state, as the buyer's page does."""

from html import unescape

import pytest
from django.test import Client

from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer import EMAIL

pytestmark = pytest.mark.slow


@pytest.mark.sample("manual-void-cancelled-canceled")
@pytest.mark.parametrize(
    ("capture", "action", "state", "request_status"),
    [("manual", "void", "cancelled", "canceled"), ("automatic", "refund", "refunded", "completed")],
)
def test_an_ended_purchase_is_not_called_complete(acme, capture, action, state, request_status):
    model, checkout_id = Mcp(acme), acme.checkout(capture=capture, buyer={"email": EMAIL})
    paid = model.complete(checkout_id, "k")
    assert model.call("get_checkout", checkout_id=checkout_id)["next_step"] == paid["next_step"]
    assert acme.order_action(paid["order_id"], action).status == 200

    results = [
        model.call("get_request_status", idempotency_key="k", email=EMAIL),
        model.call("get_checkout", checkout_id=checkout_id),
        model.call("get_order", order_id=paid["order_id"]),
        model.complete(checkout_id, "k"),
        model.complete(checkout_id, "new"),
        model.complete(checkout_id, "other card", "pm_card_mastercard"),
    ]

    page = unescape(Client().get(paid["order_url"]).text)
    for result in results:
        assert "complete" not in result["next_step"]
        assert result["status_detail"] == state
        assert result["status_message"] in page
    assert results[0]["status"] == request_status
    assert {result["order"]["status"] for result in results[3:]} == {state}


@pytest.mark.extended
def test_a_lapsed_order_does_not_hide_that_its_checkout_was_paid_again(acme, stripe):
    model, checkout_id = Mcp(acme), acme.checkout(capture="manual")
    stripe.expire(model.complete(checkout_id, "first")["order"]["payment"]["reference"])
    acme.post_events(stripe)
    second = model.complete(checkout_id, "second")

    assert "Call get_checkout" in model.complete(checkout_id, "first")["next_step"]
    checkout = model.call("get_checkout", checkout_id=checkout_id)
    assert (checkout["order_id"], checkout["status_detail"]) == (second["order_id"], "authorized")

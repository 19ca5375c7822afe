"""MCP tools for looking up and repeating orders."""

from html import unescape

import pytest
from django.test import Client

from orders.api.protocols import caches
from orders.models import AgentSettings
from tests.protocols.models import Model, code_of
from tests.support.buyers.buyer import EMAIL
from tests.support.shops.stores import add_product, items
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow


@pytest.fixture
def model(acme):
    add_product(acme)
    return Model(acme)


def buy(model, quantity):
    checkout = model.create(items(MUG=quantity), buyer={"email": EMAIL})
    return model.complete(checkout, None)["order_id"]


def test_lists_its_own_orders_newest_first_with_their_true_status(model, rival):
    shop = model.shop
    refunded, shipped = buy(model, 1), buy(model, 2)
    buy(Model(shop, token=shop.another_key("agent", "other")), 3)
    assert shop.order_action(refunded, "refund").status == 200
    shop.order_action(shipped, "confirm")
    assert shop.ship_anyway(shipped, {"carrier": "UPS", "tracking_number": "1Z9"}).status == 200

    first = model.call("list_orders", email=EMAIL, limit=1)
    second = model.call("list_orders", email=EMAIL, limit=1, cursor=first["next_cursor"])

    [newest], [oldest] = first["data"], second["data"]
    assert (newest["order_id"], newest["status_detail"]) == (shipped, "shipped")
    assert newest["shipping"] == {"carrier": "UPS", "tracking_number": "1Z9"}
    assert [(item["sku"], item["quantity"]) for item in newest["line_items"]] == [("MUG", 2)]
    assert (oldest["order_id"], oldest["status_detail"]) == (refunded, "refunded")
    assert oldest["status_message"] in unescape(Client().get(oldest["order_url"]).text)
    assert ("`cursor`" in first["next_step"], second["next_cursor"]) == (True, None)
    assert code_of(model.call("list_orders", email=EMAIL, cursor="2")) == "invalid_request"
    for stranger in (Model(rival), Model(shop, token=shop.keys["merchant"])):
        assert stranger.call("list_orders", email=EMAIL)["data"] == []


@pytest.mark.fast
def test_an_empty_list_does_not_hide_a_payment_with_an_unknown_outcome(model, stripe):
    checkout, account = model.create(buyer={"email": EMAIL}), model.shop.account
    stripe.fault("drop_after", account=account, method="POST")
    stripe.fault("error_before", account=account, method="GET", times=None)
    assert model.complete(checkout, None)["status"] == "pending"

    listed = model.call("list_orders", email=EMAIL)

    assert (listed["data"], listed["pending_checkout_ids"]) == ([], [checkout])
    assert "may have succeeded" in listed["next_step"]


@pytest.mark.extended
def test_every_order_has_the_buyers_link_except_for_other_callers(model):
    checkout = model.create(buyer={"email": EMAIL})
    paid = model.complete(checkout, "key")

    results = [
        model.call("get_order", order_id=paid["order_id"]),
        model.call("get_checkout", checkout_id=checkout),
        model.status("key"),
        model.call("list_orders", email=EMAIL)["data"][0],
    ]

    assert {result["order_url"] for result in results} == {paid["order_url"]}
    operator = Model(model.shop, token=model.shop.keys["operator"])
    assert "order_url" not in operator.call("get_order", order_id=paid["order_id"])


def test_explains_how_to_reorder_and_who_can_cancel(model):
    buy(model, 1)
    [order] = model.call("list_orders", email=EMAIL)["data"]

    copied = model.call("create_checkout", line_items=order["line_items"])
    cancelled = model.call("cancel_checkout", checkout_id=order["checkout_id"])

    assert "only `sku` and `quantity`" in copied["next_step"]
    assert "contact the merchant" in cancelled["next_step"]


def test_a_mandate_has_a_next_step(model):
    mandate = new_mandate(model.shop)

    assert "`mandate`" in model.call("get_mandate", mandate_id=mandate)["next_step"]


def test_a_wallet_gets_stripes_network_id(model):
    payment = {"stripe": {"network_id": "profile_123"}}
    AgentSettings.objects.update_or_create(merchant_id=model.shop.id, defaults={"payment": payment})
    caches.clear_all()

    [handler] = model.call("create_checkout", line_items=items(MUG=1))["payment_handlers"]

    assert (handler["handler"], handler["network_id"]) == ("stripe", "profile_123")

"""A number finds the caller's own order, and never opens another buyer's."""

import pytest

from orders.models import Order
from tests.protocols.guests import Chat, open_to_guests
from tests.protocols.models import Model, code_of
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS
from tests.support.shops.stores import add_product, items

pytestmark = pytest.mark.slow


def buy(model, email):
    return model.complete(model.create(buyer={"email": email}), None)["order"]


@pytest.mark.extended
def test_finds_the_callers_order_however_the_number_is_written(acme):
    add_product(acme)
    open_to_guests(acme)
    model = Model(acme)
    order = buy(model, "ada@example.com")
    number, order_id = order["number"], order["order_id"]

    for name in (number, f"#{number}", int(number), f"Order {number}"):
        assert model.call("get_order", order_id=name, **order["buyer"])["order_id"] == order_id
    for other in (Chat(acme), Model(acme, token=acme.another_key("agent", "other"))):
        result = other.call("get_order", order_id=number, email="ada@example.com")
        assert code_of(result) == "not_found"
    Order.objects.filter(id=order_id).update(merchant_order_id="WEB-77")
    request = {"idempotency_key": "key", **order["buyer"]}
    first, again = (
        model.call("request_cancellation", order_id=name, **request)["request"]
        for name in ("#web-77", order_id)
    )
    assert again == first


@pytest.mark.extended
def test_a_key_with_several_buyers_needs_the_orders_email(acme):
    add_product(acme)
    model = Model(acme)
    order, _ = buy(model, "ada@example.com"), buy(model, "bo@example.com")
    named = {"order_id": order["number"]}

    refused = model.call("get_order", **named)

    assert (set(refused), list(refused["error"]["errors"])) == ({"error", "next_step"}, ["email"])
    assert list(model.call("request_cancellation", **named)["error"]["errors"]) == ["email"]
    assert code_of(model.call("get_order", **named, email="bo@example.com")) == "not_found"
    assert model.call("get_order", **named, email="Ada@example.com")["buyer"] == order["buyer"]
    third = model.complete(model.create(items(MUG=1), buyer=order["buyer"]), None)
    Order.objects.filter(id=third["order_id"]).update(merchant_order_id=order["number"])
    named |= order["buyer"]
    assert "Several" in model.call("request_cancellation", **named)["error"]["message"]


def test_an_order_without_an_email_needs_its_id(acme):
    add_product(acme)
    model = Model(acme)
    order = model.complete(model.create(buyer={}), None)["order"]

    refused = model.call("get_order", order_id=order["number"], email=" ")

    assert "use an id from an earlier result" in refused["next_step"]
    assert model.call("get_order", order_id=order["order_id"])["number"] == order["number"]


@pytest.mark.extended
def test_an_assistant_finds_only_its_buyers_order(acme, settings):
    settings.SENDS_MAIL = True
    stocked(acme)
    ada, bo = (Assistant.of(acme, f"{name}@example.com") for name in ("ada", "bo"))
    ada.buyer_pays(ada.cart(1, shipping_address=ADDRESS))
    order = Order.objects.get(merchant=acme.id)

    assert ada.call("get_order", order_id=order.number)["order_id"] == order.id
    assert code_of(bo.call("get_order", order_id=order.number)) == "not_found"

"""A model learns what the shop cannot do or does not have."""

from functools import partial

import pytest

from orders.api.mcp.server import SERVER
from orders.models import Product
from tests.protocols.guests import Chat
from tests.protocols.models import Model, suggested_call
from tests.support.buyers.budgets import SAVED, Assistant, stocked
from tests.support.buyers.order_requests import decide, shipped_items
from tests.support.shops.clothes_shop import ADDRESS, stock_clothes
from tests.support.shops.stores import items
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow

NO_OPTION = "The shop has no such option"
CART = {"line_items": items(TOTE=1)}
CHECKOUT, ORDER = {"checkout_id": f"cs_{'0' * 32}"}, {"order_id": "0" * 24}


@pytest.fixture
def model(acme):
    stock_clothes(acme)
    return Model(acme)


def test_an_unknown_argument_is_a_wish_to_report_unless_it_is_misspelt(model):
    wishes = [
        ("create_checkout", CART | {"delivery_date": "Friday"}, "delivery_date"),
        ("create_checkout", CART | {"billing_address": ADDRESS}, "billing_address"),
        ("create_checkout", CART | {"buyer": {"vat_number": "DE1"}}, "buyer.vat_number"),
        ("create_checkout", {"line_items": [items(TOTE=1)[0] | {"wrap": 1}]}, "line_items.0.wrap"),
        ("update_checkout", CHECKOUT | {"shipping_date": "Friday", "byer": "A"}, "shipping_date"),
        ("complete_checkout", CHECKOUT | {"tip": 100}, "tip"),
        ("complete_checkout", CHECKOUT | {"payment": {"instalments": 3}}, "payment.instalments"),
        ("request_return", ORDER | {"store_credit": True}, "store_credit"),
        ("get_shop_info", {"branch": "Berlin"}, "branch"),
    ]
    mistakes = [
        ("create_checkout", CART | {"discount_code": "FIVE"}),
        ("create_checkout", CART | {"shipping_address": ADDRESS | {"zip": "10119"}}),
        ("create_checkout", CART | {"email": "mia@example.com"}),
        ("create_checkout", {"line_items": [{"sku": "TOTE", "quantity": "two"}]}),
        ("complete_checkout", CHECKOUT | {"discount_codes": ["FIVE"]}),
        ("find_products", {"query": "shirt"}),
    ]

    for tool, arguments, name in wishes:
        step = model.call(tool, **arguments)["next_step"]
        assert step.startswith(f"{NO_OPTION}: `{name}`. Tell the buyer before you go on"), step
    for tool, arguments in mistakes:
        result = model.call(tool, **arguments)
        assert (result["error"]["code"], NO_OPTION in result["next_step"]) == (
            "invalid_request",
            False,
        ), arguments


def test_a_budget_does_not_pay_without_the_wish(acme):
    assistant = Assistant.of(stocked(acme))
    assistant.grant()
    payment = SAVED | {"instalments": 3}

    result = assistant.call("complete_checkout", checkout_id=assistant.cart(), payment=payment)

    assert (result["next_step"].startswith(NO_OPTION), len(acme.orders())) == (True, 1)


def test_a_model_that_keeps_to_the_schemas_knows_it_too(model):
    [create] = [tool.description for tool in SERVER.tools if tool.name == "create_checkout"]

    for text in (create, Chat(model.shop).instructions()):
        assert "VAT number, delivery date" in text
        assert "tell the buyer first" in text


def test_a_search_offers_only_what_is_in_stock(model):
    def advice(**query):
        result = model.call("find_products", **query)
        call = suggested_call(result)
        return result["next_step"].partition(".")[0], call and call.tool

    sold_out, some = ("All of these are sold out", None), "`stock` 0 means sold out"
    assert advice(q="beanie") == advice(sku="SHIRT-Navy-XL") == advice(q="beanei") == sold_out
    assert advice(q="shirt") == advice() == (some, "create_checkout")
    assert advice(q="tote")[0].startswith("To buy")
    assert advice(q="piano") == ("Nothing matches", None)
    assert advice(q="beanie", in_stock=True) == ("Nothing in stock matches", None)

    Product.objects.filter(merchant=model.shop.id, group="shirt").update(stock=0)
    assert advice(q="shirt") == sold_out
    assert advice(q="shirt", limit=2) == ("All on this page are sold out", None)


def test_an_exchange_is_not_announced_as_a_refund_and_cannot_be_taken_back(acme):
    model, order_id = Model(acme), shipped_items(acme)
    ask = partial(model.call, "request_return", order_id=order_id, line_items=units(1))
    assert "exchange" in model.call("get_order", order_id=order_id)["next_step"]

    first, second = ask(reason="Swap it for a blue one"), ask(reason="Another one leaks")
    decide(acme, second["request"] | {"order_id": order_id}, "approve")

    assert "To take the request back, the buyer must contact the shop" in first["next_step"]
    assert ("in all" in first["next_step"], "in all" in second["next_step"]) == (False, True)
    assert "refunded or replaced" in model.call("get_order", order_id=order_id)["next_step"]


def test_a_search_for_an_open_cart_leads_back_to_it(model):
    cart = model.call("create_checkout", **CART)

    found = model.call("find_products", q="mug", open_checkout_id=cart["id"])

    assert suggested_call(found).tool == "update_checkout"

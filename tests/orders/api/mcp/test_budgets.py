"""A connected assistant pays from a budget through the MCP tools."""

import json

import pytest
from django.utils import timezone

from orders.api.mcp.tools import TOOLS
from orders.api.protocols import caches
from orders.buyers import budgets
from orders.models import AgentSettings, ShippingOption
from tests.protocols.models import Model, StrictModel, code_of, suggested_call
from tests.support.buyers.budgets import SAVED, Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow

GIVE_LINK = "ive the buyer `buyer_url`"


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


@pytest.fixture
def model(assistant):
    return StrictModel(assistant.shop, assistant.token, assistant.path)


def cart(model, mugs=2, **arguments):
    return model.call("create_checkout", line_items=items(MUG=mugs), **arguments)


def pay(model, checkout, **arguments):
    return model.call("complete_checkout", checkout_id=checkout["id"], payment=SAVED, **arguments)


def saved_handler(checkout):
    return next((row for row in checkout["payment_handlers"] if row["handler"] == "saved"), None)


def instructions(model):
    body = {"jsonrpc": "2.0", "id": 1, "method": "initialize"}
    body["params"] = {"protocolVersion": "2025-11-25"}
    response = model.shop.call("POST", model.path, body, token=model.token)
    return response.json()["result"]["instructions"]


def test_reorders_without_the_buyer(assistant, model):
    option = {"merchant_id": model.shop.id, "countries": ["US"]}
    ShippingOption.objects.create(**option, name="Standard", amount=500)
    express = ShippingOption.objects.create(**option, name="Express", amount=1000).id
    first = cart(model, 1, shipping_address=ADDRESS, shipping_option=express, idempotency_key="1")
    assert (saved_handler(first), first["buyer"]) == (None, {"email": EMAIL})
    assert GIVE_LINK in first["next_step"]
    assert "set a budget" in first["next_step"]
    unaddressed = cart(model, 3, idempotency_key="2")
    assistant.buyer_pays(first["id"], budget="100.00")

    [order] = model.call("list_orders")["data"]
    reorder = cart(model, order["line_items"][0]["quantity"] + 1)
    without_payment = model.call("complete_checkout", checkout_id=reorder["id"])
    paid = pay(model, reorder, expected_amount_total=3500, repeat_of=first["id"])

    assert (reorder["shipping_address"], reorder["shipping_amount"]) == (ADDRESS, 500)
    assert "default address" in reorder["next_step"]
    card = {"type": "card", "brand": "visa", "last4": "4242"}
    assert saved_handler(reorder).items() >= (card | {"left": 10_000}).items()
    for result in (reorder, without_payment):
        assert '{"handler": "saved"}' in result["next_step"]
        assert "agreed to the total" not in result["next_step"]
    assert (paid["status"], paid["order"]["buyer"]) == ("completed", {"email": EMAIL})
    assert "saved" in instructions(model)
    replayed = cart(model, 3, idempotency_key="2")
    assert (replayed["id"], replayed["shipping_address"]) == (unaddressed["id"], None)
    assert "default address" not in replayed["next_step"]
    [budget] = (listed := model.call("get_mandate"))["data"]
    assert (budget["left"], "as `mandate`" in listed["next_step"]) == (6500, False)


@pytest.mark.extended
def test_offers_the_buyer_link_when_the_budget_cannot_pay(assistant, model):
    assistant.grant("35.00")
    cases = [
        (cart(model, 3), "mandate_limit_exceeded", "35.00 USD is left"),
        (cart(model, shipping_address=ADDRESS | {"line1": "2 Elm"}), "buyer_required", "address"),
    ]

    for checkout, code, reason in cases:
        rejected = pay(model, checkout)

        assert (code_of(rejected), rejected["buyer_url"]) == (code, checkout["buyer_url"])
        assert saved_handler(checkout)["left"] == 3500
        assert reason in checkout["next_step"]
        for result in (checkout, rejected):
            assert GIVE_LINK in result["next_step"]
            assert "complete_checkout" not in result["next_step"]


def test_reports_a_paused_or_revoked_budget(assistant, model):
    ids = assistant.connection.id, assistant.grant().mandate_id

    for change, word in [
        (budgets.pause_budget, "paused"),
        (budgets.remove_saved_method, "revoked"),
    ]:
        change(*ids, now=timezone.now())
        checkout = cart(model)

        assert saved_handler(checkout) is None
        for result in (checkout, pay(model, checkout), model.call("get_mandate")):
            assert word in result["next_step"]


@pytest.mark.sample("challenge_later")
@pytest.mark.parametrize("behaviour", ["decline_later", "challenge_later"])
def test_offers_the_buyer_link_after_a_decline_or_challenge(assistant, model, behaviour):
    consent = assistant.grant(behaviour=behaviour)
    checkout = cart(model)

    results = [pay(model, checkout), model.call("get_checkout", checkout_id=checkout["id"])]

    for result in results:
        assert result["buyer_url"] == checkout["buyer_url"]
        assert GIVE_LINK in result["next_step"]
        assert "complete_checkout" not in result["next_step"]
    text = json.dumps([*results, checkout, model.call("get_mandate"), model.call("list_orders")])
    assert consent.token not in text
    assert consent.customer not in text


@pytest.mark.extended
def test_a_repeat_purchase_must_reference_the_latest_purchase(assistant, model):
    assistant.grant()
    first = cart(model, 1)
    order_id = pay(model, first)["order_id"]

    second = cart(model, 1, buyer={"name": "Ada"})
    rejected = pay(model, second)

    assert code_of(rejected) == "repeated_purchase"
    for result in (second, model.call("get_checkout", checkout_id=second["id"]), rejected):
        assert first["id"] in result["next_step"]
        assert "repeat_of" in suggested_call(result).arguments
    intended = pay(model, second, repeat_of=first["id"])
    assert code_of(pay(model, cart(model, 1), repeat_of=first["id"])) == "repeated_purchase"
    assert pay(model, second)["order_id"] == intended["order_id"] != order_id
    assert pay(model, first)["order_id"] == order_id
    assert len(model.shop.orders()) == 3


@pytest.mark.extended
def test_a_repeat_purchase_is_rejected_while_the_outcome_is_unknown(assistant, model, stripe):
    assistant.grant()
    stripe.fault("drop_after", account=model.shop.account, method="POST")
    stripe.fault("error_before", account=model.shop.account, method="GET", times=None)
    assert pay(model, cart(model))["status"] == "pending"

    assert code_of(pay(model, cart(model))) == "repeated_purchase"


@pytest.mark.extended
def test_a_late_settlement_does_not_renew_a_used_repeat_of(assistant, model, stripe):
    assistant.grant()
    first = cart(model)
    stripe.fault("drop_after", account=model.shop.account, method="POST")
    assert pay(model, first)["status"] == "pending"
    assert pay(model, cart(model), repeat_of=first["id"])["status"] == "completed"
    assert pay(model, first)["status"] == "completed"

    assert code_of(pay(model, cart(model), repeat_of=first["id"])) == "repeated_purchase"


@pytest.mark.extended
def test_recovers_from_an_invented_email_and_token(assistant, model):
    assistant.grant()
    checkout = cart(model, buyer={"email": "user@example.com"})
    assert 'remove=["buyer"]' in checkout["next_step"]
    assert code_of(model.complete(checkout["id"], None, "pm_invented")) == "payment_method_unknown"

    corrected = model.call("update_checkout", checkout_id=checkout["id"], remove=["buyer"])

    assert corrected["buyer"] == {"email": EMAIL}
    assert '{"handler": "saved"}' in corrected["next_step"]
    assert pay(model, corrected, mandate="none")["status"] == "completed"


def test_a_null_from_an_assistant_removes_nothing(assistant):
    update = {"checkout_id": assistant.cart(), "shipping_address": None}

    assert assistant.call("update_checkout", **update)["shipping_address"] == ADDRESS


@pytest.mark.extended
def test_nothing_mentions_a_hidden_complete_checkout(assistant, model, stripe):
    assistant.grant()
    keyed = Model(model.shop)
    waiting = keyed.create(buyer={"email": "ada@example.com"})
    keyed.complete(waiting, "key", "pm_card_authenticationRequired")
    AgentSettings.objects.filter(merchant_id=model.shop.id).update(offers_completion=False)
    caches.clear_all()

    checkouts = [cart(model, 1), cart(keyed)]
    results = [
        *checkouts,
        keyed.status("key"),
        model.call("get_mandate"),
        keyed.call("get_mandate"),
    ]
    others = [tool.describe() for tool in TOOLS if tool.name != "complete_checkout"]

    text = json.dumps([results, others, instructions(model), instructions(keyed)])
    assert "complete_checkout" not in text
    assert saved_handler(checkouts[0]) is None
    assert all(GIVE_LINK in checkout["next_step"] for checkout in checkouts)

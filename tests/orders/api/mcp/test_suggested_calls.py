"""A model that only follows `next_step` is never refused, whoever it is and whatever the state."""

import json
import re
from dataclasses import dataclass, field

import pytest

from orders.models import CheckoutSession, Order, Product, ShippingOption
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.protocols.mcp import Mcp
from tests.protocols.models import suggested_call
from tests.support.buyers.budgets import SAVED, Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.stores import add_download, add_product, items
from tests.support.shops.vat_shop import units
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow

CARD = {"handler": "stripe", "token": "pm_card_visa"}
TOKENS = {
    "succeed": "pm_card_visa",
    "decline": "pm_card_chargeDeclined",
    "challenge": "pm_card_authenticationRequired",
}
# What a model has from its buyer, for the arguments that a step only describes.
FROM_BUYER = {
    "payment": CARD,
    "email": EMAIL,
    "shipping_address": ADDRESS,
    "buyer": {"email": EMAIL},
    "discount_codes": [],
    "line_items": items(MUG=1),
}
PAY, READ, UPDATE, CREATE = (f"{verb}_checkout" for verb in ("complete", "get", "update", "create"))
CANCEL, RETURN = "request_cancellation", "request_return"


@dataclass
class Follower:
    """`known` has the ids and amounts of the results so far."""

    client: Mcp
    kind: str
    known: dict = field(default_factory=dict)
    last_arguments: dict = field(default_factory=dict)

    def call(self, tool, **arguments):
        result = self.client.call(tool, **arguments)
        self.last_arguments = arguments
        self.known |= arguments | result.get("error", {}) | result
        return result

    def follow(self, result):
        """Make the suggested call, which must be accepted. Return its tool, or "" for none."""
        assert not re.search(r"\b[Cc]all \w+_\w+\b(?!\()", result["next_step"]), result["next_step"]
        if (call := suggested_call(result)) is None:
            return ""
        arguments = {name: self._value(call.tool, name, text) for name, text in call[1].items()}
        if "other arguments unchanged" in result["next_step"]:
            arguments = self.last_arguments | arguments
        followed = self.call(call.tool, **arguments)
        assert "error" not in followed, (result["next_step"], followed)
        return call.tool

    def _value(self, tool, name, text):
        if not text:
            return self.known[name]
        if not text.startswith("<"):
            return json.loads(text)
        if text == "<each of them>":
            return self.known["pending_checkout_ids"][0]
        if (tool, name) == (RETURN, "line_items"):
            return units(1)
        return FROM_BUYER[name] if name in FROM_BUYER else self.known[text[1:-1]]

    def cart(self, **fields):
        cart = {"line_items": items(MUG=2), "shipping_address": ADDRESS, "buyer": {"email": EMAIL}}
        return self.call(CREATE, **cart | fields)

    def read(self):
        return self.call(READ, checkout_id=self.known["checkout_id"])

    def pay(self, behaviour="succeed", **arguments):
        """Pay with a token or, as a guest, on the page. Return the result that the model sees."""
        if self.kind == "guest":
            tab = tab_of(self.client.shop, self.known)
            tab.pay(tab.card(behaviour))
            return self.read()
        payment = CARD | {"token": TOKENS[behaviour]}
        return self.call(PAY, checkout_id=self.known["checkout_id"], payment=payment, **arguments)

    def buy(self):
        self.cart()
        return self.pay()["order_id"].partition("_secret_")[0]

    def authorise(self):
        """Only a merchant's own checkout has a manual capture, and only an API key can pay it."""
        self.call(READ, checkout_id=self.client.shop.checkout(capture="manual"))
        return self.pay()["order_id"]


@pytest.fixture(params=["key", "buyer", "guest"])
def model(request, acme):
    open_to_guests(stocked(acme))
    ShippingOption.objects.create(merchant_id=acme.id, name="Post", amount=500, countries=["US"])
    if request.param == "buyer":
        return Follower(Assistant.of(acme), "buyer")
    return Follower(Mcp(acme) if request.param == "key" else Chat(acme), request.param)


def payments(shop):
    return [payment for payment in shop.provider().payments() if payment.status == "captured"]


class TestACart:
    @pytest.mark.fast
    def test_is_corrected_and_then_paid(self, acme, model):
        add_download(acme)
        fields = {"line_items": items(MUG=1, EBOOK=1), "discount_codes": ["NONE"]}
        model.call(CREATE, **fields)

        tools = [model.follow(model.read()) for _ in range(3)]

        assert tools == [UPDATE, UPDATE, PAY if model.kind == "key" else READ]
        assert model.known["messages"] == []

    def test_that_is_sold_out_gets_other_items(self, acme, model):
        add_product(acme, "RARE", stock=0)

        assert model.follow(model.cart(line_items=items(RARE=1))) == UPDATE

    def test_that_is_free_needs_no_payment(self, acme, model):
        Product.objects.filter(merchant_id=acme.id).update(unit_amount=0)
        ShippingOption.objects.filter(merchant_id=acme.id).update(amount=0)

        assert model.follow(model.cart()) == (READ if model.kind == "guest" else PAY)

    @pytest.mark.sample("guest-cancelled")
    @pytest.mark.parametrize("end", ["expired", "cancelled"])
    def test_that_has_ended_is_replaced(self, model, end):
        checkout_id = model.cart()["checkout_id"]
        if end == "expired":
            checkouts = CheckoutSession.objects.filter(id=checkout_id.partition("_secret_")[0])
            checkouts.update(expires_at="2026-01-01T00:00:00Z")
        else:
            model.call("cancel_checkout", checkout_id=checkout_id)

        for tool, arguments in ((READ, {}), (UPDATE, {"locale": "de"})):
            assert model.follow(model.call(tool, checkout_id=checkout_id, **arguments)) == CREATE

    def test_that_is_paid_leads_to_its_order(self, model):
        model.buy()

        for tool in (UPDATE, "cancel_checkout"):
            refused = model.call(tool, checkout_id=model.known["checkout_id"])
            assert refused["next_step"].startswith("Do not pay again")
            assert model.follow(refused) == READ


class TestAPayment:
    @pytest.mark.sample("buyer")
    def test_that_is_declined_keeps_its_checkout(self, acme, model):
        model.cart()
        declined, read = model.pay("decline"), model.read()

        assert read["next_step"].startswith("The last payment failed")
        assert model.follow(declined) == (READ if model.kind == "guest" else PAY)
        assert len(payments(acme)) == (model.kind != "guest")

    @pytest.mark.sample("key-unknown")
    @pytest.mark.parametrize("state", ["challenge", "unknown"])
    def test_without_an_outcome_is_only_read(self, acme, stripe, model, state):
        checkout_id = model.cart()["checkout_id"]
        if state == "unknown":
            intents = {"account": acme.account, "path": "/v1/payment_intents*"}
            stripe.fault("drop_after", method="POST", **intents)
            stripe.fault("error_before", method="GET", times=None, **intents)
        paying = model.pay("challenge" if state == "challenge" else "succeed")

        assert model.follow(paying) == (READ if model.kind == "guest" else "")
        for tool in (READ, UPDATE, "cancel_checkout"):
            result = model.call(tool, checkout_id=checkout_id)
            assert "Do not create another checkout" in result["next_step"]
            assert model.follow(result) == READ
        if model.kind != "guest":
            assert model.follow(model.call("list_orders", email=EMAIL)) == READ


@pytest.mark.parametrize("model", ["key", "buyer"], indirect=True)
class TestARejectedPayment:
    def test_for_a_repeat_warns_before_it_offers_a_second_order(self, acme, model):
        model.buy()
        results = [model.cart(), model.pay()]
        if "error" not in results[1]:  # an API key is only warned by default
            results.pop()

        for result in results:
            step = result["next_step"]
            assert step.index("do not pay again") < step.index(suggested_call(result).tool)
        assert model.follow(results[-1]) == PAY

    @pytest.mark.sample("change1-key")
    @pytest.mark.parametrize("change", [{"unit_amount": 1600}, {"stock": 1}])
    def test_after_a_change_in_the_store_updates_the_cart(self, acme, model, change):
        total = model.cart()["amount_total"]
        Product.objects.filter(merchant_id=acme.id).update(**change)
        rejected = model.pay(expected_amount_total=total + ("unit_amount" in change))

        assert (model.follow(rejected), payments(acme)) == (UPDATE, [])

    def test_without_an_address_asks_what_is_missing(self, model):
        model.cart(shipping_address=None)

        assert model.follow(model.pay()) == UPDATE

    def test_under_an_earlier_key_finds_that_purchase(self, acme, model):
        model.cart()
        model.pay(idempotency_key="k")
        model.cart(line_items=items(MUG=1))

        assert model.follow(model.pay(idempotency_key="k")) == "get_request_status"
        assert (model.known["status"], len(payments(acme))) == ("completed", 1)


@pytest.mark.parametrize("model", ["key"], indirect=True)
class TestAnApiKey:
    def test_is_not_told_to_update_the_merchants_prices(self, acme, model):
        model.call(READ, checkout_id=acme.checkout())

        assert model.follow(model.pay(expected_amount_total=1)) == READ

    def test_over_its_mandate_reads_it(self, acme, model):
        model.cart()
        mandate = new_mandate(acme, max_per_day=100)

        assert model.follow(model.pay(mandate=mandate)) == "get_mandate"

    @pytest.mark.sample("held-request_cancellation-key")
    @pytest.mark.parametrize(
        ("state", "tool"), [("held", CANCEL), ("voided", ""), ("lapsed", READ)]
    )
    def test_reads_an_authorised_order(self, acme, stripe, model, state, tool):
        order_id = model.authorise()
        if state == "voided":
            acme.order_action(order_id, "void")
        elif state == "lapsed":
            stripe.expire(acme.order(order_id)["payment"]["reference"])
            acme.post_events(stripe)
        model.known.clear()

        assert model.follow(model.call("get_order", order_id=order_id)) == tool

    def test_of_an_operator_is_offered_no_change(self, acme, model):
        order_id, cart = model.buy(), model.cart(line_items=items(MUG=1))
        operator = Follower(Mcp(acme, acme.another_key("operator")), "key")

        assert operator.follow(operator.call(READ, checkout_id=cart["id"])) == ""
        assert operator.follow(operator.call("get_order", order_id=order_id)) == ""


@pytest.mark.extended
@pytest.mark.parametrize("model", ["buyer"], indirect=True)
def test_a_budget_pays_corrects_and_repeats(acme, model):
    model.client.grant("100.00")

    assert model.follow(model.cart(buyer={"email": "other@example.com"})) == UPDATE
    assert model.follow(model.read()) == PAY
    assert model.known["payment"] == SAVED
    assert model.follow(model.cart()) == PAY
    assert model.follow(model.cart(line_items=items(MUG=9))) == READ
    assert model.follow(model.call("get_mandate")) == CREATE
    assert Order.objects.filter(merchant=acme.id).count() == 3


ORDER_STATES = {
    "paid": ([], CANCEL),
    "partly shipped": ([("ship", {"line_items": units(1)})], CANCEL),
    "shipped": ([("ship", {})], RETURN),
    "partly refunded": ([("refund", {"amount": 100})], CANCEL),
    "refunded": ([("refund", {})], ""),
    "shipped and refunded": ([("ship", {}), ("refund", {})], ""),
}


class TestAnOrder:
    @pytest.mark.sample("key-shipped and refunded")
    @pytest.mark.parametrize("state", ORDER_STATES)
    def test_offers_only_a_request_that_is_possible(self, acme, model, state):
        actions, expected = ORDER_STATES[state]
        order_id = model.buy()
        for action, body in actions:
            assert acme.order_action(order_id, action, body).status == 200

        def read():
            return model.call("get_order", order_id=model.known["order_id"])

        assert model.follow(model.read()) == ""
        assert model.follow(read()) == expected
        if expected:  # the request is pending now
            assert read()["next_step"].startswith("Do not promise a refund")
            assert model.follow(read()) == ""

    @pytest.mark.sample("key")
    def test_after_a_wrong_request_leads_to_the_right_one(self, model):
        model.buy()
        named = {"order_id": model.known["order_id"]}

        assert model.follow(model.call(RETURN, **named, line_items=items(MUG=1))) == "get_order"
        assert model.follow(model.call(RETURN, **named, line_items=units(1))) == CANCEL

"""Sarvex's own MCP tools, as a careless model uses them."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest
from django.db import OperationalError

from idempotency.models import IdempotencyRecord
from orders.api.mcp import advice, schemas
from orders.api.mcp.tools import TOOLS
from orders.api.validation import cart_inputs, checkout_inputs
from orders.models import ApiKey, CheckoutSession, Product
from orders.payments.retries import keyless
from tests.protocols.mcp import Mcp
from tests.protocols.models import Model, code_of, suggested_call
from tests.protocols.ucp import stock_shop
from tests.support.buyers.buyer import EMAIL
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, change_cart, items
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow

DECLINED = "pm_card_chargeDeclined"


@pytest.fixture
def model(acme):
    add_product(acme)
    return Model(acme)


@pytest.fixture
def charges(acme, stripe):
    """Count the requests to pay that reached the provider."""
    return lambda: len(stripe.requests(account=acme.account, method="POST"))


class TestSchemas:
    @pytest.mark.parametrize(
        ("schema", "serializer"),
        [
            (schemas.UPDATE_CHECKOUT, cart_inputs.CheckoutUpdateInput),
            (schemas.COMPLETE_CHECKOUT, checkout_inputs.CompleteInput),
            (schemas.PAYMENT, checkout_inputs.PaymentInput),
            (schemas.ADDRESS, cart_inputs.CartAddress),
            (schemas.BUYER, checkout_inputs.Buyer),
            (schemas.ITEM, cart_inputs.CartItem),
        ],
    )
    def test_have_the_fields_of_the_rest_api(self, schema, serializer):
        fields = serializer().fields
        own = {"checkout_id", "idempotency_key", "remove"}

        assert set(schema["properties"]) - own == set(fields)
        assert set(schema.get("required", ())) - {"checkout_id"} == {
            name for name, field in fields.items() if field.required
        } - {"token"}  # a saved method has none

    def test_are_self_contained(self):
        assert "$ref" not in json.dumps([tool.describe() for tool in TOOLS])


class TestPurchase:
    @pytest.mark.fast
    def test_works_with_one_key_for_every_tool(self, model, charges):
        key = "buy a mug"
        assert [row["sku"] for row in model.call("find_products", q="mug")["data"]] == ["MUG"]
        checkout = model.create(idempotency_key=key, buyer={"email": "ada@example.com"})
        changed = model.call(
            "update_checkout", checkout_id=checkout, line_items=items(MUG=1), idempotency_key=key
        )
        assert (changed["amount_total"], model.status(key)["status"]) == (1500, "open")
        assert changed["payment_handlers"][0]["handler"] == "stripe"

        paid = model.complete(checkout, key, buyer={"name": "Ada"}, mandate=None)

        order = model.call("get_order", order_id=paid["order_id"])
        assert (order["amount_captured"], charges()) == (1500, 1)
        assert order["buyer"] == {"email": "ada@example.com", "name": "Ada"}
        assert model.status(key)["order_id"] == paid["order_id"]
        records = IdempotencyRecord.objects.filter(merchant=model.shop.id)
        assert set(records.values_list("sent_key", "platform")) == {(key, "MCP test-client")}
        again = model.call(
            "create_checkout",
            line_items=items(MUG=2),
            idempotency_key=key,
            buyer={"email": "ada@example.com"},
        )
        assert (again["status"], again["order_id"]) == ("completed", paid["order_id"])

    def test_prompts_for_an_address_and_a_shipping_option(self, acme):
        options, model = stock_shop(acme), Model(acme)
        checkout = model.call("create_checkout", line_items=items(MUG=2), shipping_option=None)
        assert checkout["next_step"].startswith(advice.NOT_READY)
        assert list(suggested_call(checkout).arguments) == ["checkout_id", "shipping_address"]
        assert code_of(model.complete(checkout["id"], "key")) == "checkout_not_ready"

        ready = model.call(
            "update_checkout",
            checkout_id=checkout["id"],
            shipping_address={
                "line1": "12 Mill Lane",
                "city": "Portland",
                "state": "OR",
                "postal_code": "97204",
                "country": "US",
            },
            shipping_option=options["Express"],
            discount_codes=["FIVE"],
        )

        assert ready["next_step"] == f"{advice.READY} {advice.NO_TOKEN_ADVICE}"
        assert ready["shipping_amount"] == 1200
        paid = model.complete(checkout["id"], "key", expected_amount_total=ready["amount_total"])
        assert paid["order"]["amount_captured"] == ready["amount_total"]

    def test_cancels_only_an_unpaid_checkout(self, model, charges):
        unpaid, paid = model.create(), model.create()
        model.complete(paid, None)

        assert model.call("cancel_checkout", checkout_id=unpaid)["status"] == "canceled"
        assert code_of(model.complete(unpaid, new_key())) == "checkout_canceled"
        rejected = model.call("cancel_checkout", checkout_id=paid)
        assert (code_of(rejected), charges()) == ("checkout_already_completed", 1)

    def test_needs_no_payment_for_a_total_of_zero(self, model):
        add_product(model.shop, "GIFT", price=0)
        complete = partial(model.call, "complete_checkout", checkout_id=model.create(items(GIFT=1)))

        assert (
            complete(idempotency_key="a")["order_id"] == complete(idempotency_key="b")["order_id"]
        )

    def test_never_charges_a_price_that_the_model_has_not_seen(self, model, charges):
        checkout = model.create()
        Product.objects.filter(merchant_id=model.shop.id).update(unit_amount=2000)
        errors = [model.complete(checkout, new_key()) for _ in range(2)]
        change_cart(model.shop, checkout, role="merchant")
        errors.append(model.complete(checkout, new_key()))
        errors.append(model.complete(checkout, new_key(), expected_amount_total=3000))

        assert ([code_of(error) for error in errors], charges()) == (
            ["amount_changed"] * 4,
            0,
        )
        assert model.call("update_checkout", checkout_id=checkout)["amount_total"] == 4000
        assert model.complete(checkout, new_key())["order"]["amount_total"] == 4000

    @pytest.mark.fast
    def test_finds_and_obeys_its_mandate(self, model, charges):
        ApiKey.objects.filter(merchant_id=model.shop.id, role="agent").update(requires_mandate=True)
        checkout = model.create()
        assert code_of(model.complete(checkout, new_key())) == "mandate_required"
        mandate = new_mandate(model.shop, max_total=4000)
        others = new_mandate(model.shop, agent="other")

        assert [row["id"] for row in model.call("get_mandate")["data"]] == [mandate]
        assert model.complete(checkout, new_key())["order"]["mandate_id"] == mandate
        assert model.call("get_mandate", mandate_id=mandate)["left"] == 1000
        rejected = model.complete(model.create(), new_key(), mandate=mandate)
        assert (code_of(rejected), charges()) == ("mandate_limit_exceeded", 1)
        assert code_of(model.call("get_mandate", mandate_id=others)) == "not_found"


class TestRetries:
    def test_buy_once_with_new_keys_and_tokens(self, model, charges):
        checkout = model.create(buyer={"email": EMAIL})

        first = model.complete(checkout, "first")
        retries = [
            model.complete(checkout, "first"),
            model.complete(checkout, "second"),
            model.complete(checkout, "third", "pm_card_mastercard"),
            model.complete(checkout, None),
        ]

        assert (retries, charges()) == ([first] * 4, 1)
        for key in ("first", "second", "third"):
            assert model.status(key)["order_id"] == first["order_id"]

    def test_buy_once_at_the_same_time(self, model, web, charges):
        checkout, remote = model.create(), Mcp(model.shop.at(web))

        results = at_once(*(partial(remote.complete, checkout, new_key()) for _ in range(8)))

        assert ({result["status"] for result in results}, charges()) == ({"completed"}, 1)
        assert len({result["order_id"] for result in results}) == 1

    @pytest.mark.fast
    def test_get_the_order_after_an_unknown_outcome(self, model, stripe, charges):
        checkout, account = model.create(buyer={"email": EMAIL}), model.shop.account
        stripe.fault("drop_after", account=account, method="POST")
        outage = stripe.fault("error_before", account=account, method="GET", times=None)

        unknown = [model.complete(checkout, "a"), model.complete(checkout, "b", DECLINED)]

        assert [result["status"] for result in unknown] == ["pending"] * 2
        assert "Do not create another checkout" in unknown[0]["next_step"]
        assert model.status("b")["status"] == "pending"
        stripe.clear_faults(outage)
        model.shop.let_time_pass(60)
        assert (model.complete(checkout, "c")["status"], charges()) == ("completed", 1)

    def test_pay_after_a_request_that_was_not_sent(self, model, stripe):
        checkout = model.create()
        stripe.fault("rate_limited", account=model.shop.account, method="POST")

        assert code_of(model.complete(checkout, "a")) == "payment_handler_unavailable"
        assert model.complete(checkout, "b")["status"] == "completed"
        assert model.complete(checkout, "a")["status"] == "completed"

    def test_do_not_send_a_declined_card_again(self, model, charges, monkeypatch):
        checkout = model.create(buyer={"email": EMAIL})

        declines = [model.complete(checkout, key, DECLINED) for key in "ab"]
        monkeypatch.setattr(keyless, "DECLINE_REPLAY_WINDOW", timedelta(0))
        declines.append(model.complete(checkout, "a", DECLINED))

        assert ([code_of(decline) for decline in declines], charges()) == (
            ["payment_declined"] * 3,
            1,
        )
        assert model.status("b")["status"] == "payment_failed"
        assert code_of(model.complete(checkout, "c", DECLINED)) == "payment_declined"
        paid = model.complete(checkout, "a")
        assert (paid["status"], charges()) == ("completed", 3)
        assert model.complete(checkout, "a", DECLINED) == paid

    def test_send_the_buyer_to_one_page(self, model, stripe, charges):
        checkout, token = model.create(buyer={"email": EMAIL}), "pm_card_authenticationRequired"

        first, second = (model.complete(checkout, key, token) for key in "ab")

        assert (first["status"], second, charges()) == ("requires_action", first, 1)
        assert model.status("a")["action_url"] == first["action_url"]
        [operation] = model.shop.operations()
        stripe.authenticate(operation["reference"])
        model.shop.catch_up()
        assert model.complete(checkout, "c", token)["status"] == "completed"

    @pytest.mark.extended
    def test_with_a_new_checkout_are_detected(self, model, charges):
        checkout = model.create(buyer={"email": EMAIL})
        model.complete(checkout, "key")

        again = model.call("create_checkout", line_items=items(MUG=2), buyer={"email": EMAIL})
        rejected = model.complete(again["id"], "key")

        assert checkout in again["next_step"]
        assert (code_of(rejected), charges()) == ("idempotency_key_reused", 1)
        assert suggested_call(rejected).tool == "get_request_status"
        assert model.status("key")["checkout_id"] == checkout
        intended = model.complete(again["id"], "another key", repeat_of=again["repeat_of"])
        assert intended["status"] == "completed"

    @pytest.mark.parametrize(
        "failing", ["authentication.principal_of", "completion.retry_or_start"]
    )
    def test_during_a_database_outage_are_pending(self, model, monkeypatch, failing):
        def fail(*args, **kwargs):
            raise OperationalError

        checkout = model.create()
        monkeypatch.setattr(f"orders.api.mcp.{failing}", fail)

        assert model.complete(checkout, "a")["status"] == "pending"


class TestAccess:
    def test_follows_the_roles_of_the_rest_api(self, model, rival):
        checkout = model.shop.checkout()
        order_id = model.complete(checkout, "key")["order_id"]
        other = replace(model, token=model.shop.another_key("agent", "other"))
        operator = replace(model, token=model.shop.keys["operator"])

        assert code_of(other.complete(checkout, "key")) == "checkout_already_completed"
        assert other.call("get_checkout", checkout_id=checkout)["order_id"] is None
        for stranger in (other, Model(rival)):
            assert code_of(stranger.call("get_order", order_id=order_id)) == "not_found"
        assert code_of(Model(rival).complete(checkout, "key")) == "not_found"
        assert code_of(Model(rival).status("key")) == "not_found"
        assert code_of(operator.complete(checkout, "key")) == "forbidden"
        assert operator.call("get_order", order_id=order_id)["order_id"] == order_id
        manual = model.call("create_checkout", line_items=items(MUG=1), capture="manual")
        assert code_of(manual) == "forbidden"

    @pytest.mark.fast
    def test_bad_arguments_have_no_effect(self, model, charges):
        checkout, payment = {"checkout_id": model.create()}, {"handler": "stripe", "token": "t"}
        cases = [
            ("find_products", {"limit": 0}, "limit"),
            ("create_checkout", {}, "line_items"),
            ("create_checkout", {"line_items": items(HAT=1)}, "line_items.0.sku"),
            ("create_checkout", {"line_items": items(MUG=1), "tax_amount": 0}, "tax_amount"),
            ("update_checkout", {"checkout_id": 7}, "checkout_id"),
            ("cancel_checkout", {**checkout, "idempotency_key": "k" * 256}, "idempotency_key"),
            ("complete_checkout", checkout, "payment"),
            (
                "complete_checkout",
                {**checkout, "payment": payment | {"handler": "cash"}},
                "payment.handler",
            ),
            ("complete_checkout", {**checkout, "payment": payment, "total": 1}, "total"),
            ("get_order", {"order_id": "mine"}, "order_id"),
            ("get_request_status", {}, "idempotency_key"),
        ]
        for tool, arguments, field in cases:
            assert list(model.call(tool, **arguments)["error"]["errors"]) == [field]

        checkouts = CheckoutSession.objects.filter(merchant_id=model.shop.id)
        assert ([row.status for row in checkouts], charges()) == (["open"], 0)

"""A purchase without an email may be any buyer's: it is neither denied nor shown."""

import json

import pytest
from django.utils import timezone

from orders.models import OrphanCharge
from tests.protocols.models import Model, code_of
from tests.support.buyers.buyer import ADDRESS
from tests.support.shops.stores import add_product, items

pytestmark = pytest.mark.slow

ADA, BO = {"email": "ada@example.com"}, {"email": "bo@example.com"}
DETAILS = {"name": "Ada Lovelace", "phone": "+14155550123"}
MUGS = {"line_items": items(MUG=2), "idempotency_key": "mugs"}


@pytest.fixture
def model(acme):
    add_product(acme)
    return Model(acme)


def ask_again(model):
    """Return the results of the calls with which a restarted model looks for its purchase."""
    return [
        model.call("create_checkout", **MUGS),
        model.call("get_request_status", idempotency_key="mugs"),
        model.status("mugs", **ADA),
    ]


class TestARetry:
    @pytest.mark.fast
    def test_learns_of_the_order_but_not_its_ids(self, model):
        checkout_id = model.create(idempotency_key="mugs")
        order_id = model.complete(checkout_id, "pay")["order_id"]

        for result in (*ask_again(model), model.status("pay", **ADA)):
            assert code_of(result) == "idempotency_key_reused"
            assert "has an order" in result["error"]["message"]
            assert result["next_step"].startswith("Do not pay again")
            assert not [id_ for id_ in (checkout_id, order_id) if id_ in json.dumps(result)]

    def test_learns_of_a_payment_without_an_outcome(self, acme, model, stripe):
        checkout_id = model.create(idempotency_key="mugs")
        stripe.fault("drop_before", account=acme.account, method="POST", path="/v1/payment_intents")
        assert model.complete(checkout_id, "pay")["status"] == "pending"

        for result in ask_again(model):
            assert "may be paid" in result["error"]["message"]
            assert result["next_step"].startswith("Do not pay again")

    def test_learns_of_a_charge_that_a_restore_lost(self, acme, model):
        OrphanCharge.objects.create(
            merchant_id=acme.id,
            handler="stripe",
            reference="pi_lost",
            checkout_session_id=model.create(idempotency_key="mugs"),
            amount=3000,
            currency="usd",
            made_at=timezone.now(),
        )

        assert "may be paid" in model.call("create_checkout", **MUGS)["error"]["message"]

    @pytest.mark.extended
    def test_can_buy_after_a_decline(self, model):
        model.complete(model.create(idempotency_key="mugs"), "pay", "pm_card_chargeDeclined")

        for result in ask_again(model):
            assert "has no payment" in result["error"]["message"]
            assert "Do not pay again" not in result["next_step"]
            assert "a new idempotency_key" in result["next_step"]

    def test_is_not_told_that_there_are_no_orders(self, model):
        number = model.complete(model.create(), "pay")["order"]["number"]

        listed = model.call("list_orders", **ADA)
        read = model.call("get_order", order_id=number, **ADA)

        assert "You have no orders" not in listed["next_step"]
        assert "without an email" in listed["next_step"]
        assert "without an email" in read["error"]["message"]


def test_a_second_buyer_with_the_same_key_is_told_how_to_buy(model):
    model.complete(model.create(idempotency_key="mugs"), "pay")

    assert "a new idempotency_key" in model.call("create_checkout", **MUGS)["next_step"]
    cart = model.create(idempotency_key="mugs-2", buyer=BO)
    assert model.complete(cart, "pay-2")["order"]["buyer"] == BO


class TestARepeat:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("first", "second"),
        [
            ({"buyer": DETAILS, "shipping_address": ADDRESS}, {"buyer": BO}),
            ({"buyer": ADA, "shipping_address": ADDRESS}, {"buyer": {"name": "Bo"}}),
            ({"buyer": {"name": "Ada"}}, {}),
            ({"buyer": {"phone": DETAILS["phone"]}}, {}),
        ],
        ids=["street, first has no email", "street, second has no email", "name", "phone"],
    )
    def test_that_no_email_confirms_names_no_id(self, model, first, second):
        earlier = model.create(**first)
        order_id = model.complete(earlier, "a")["order_id"]

        cart = model.call("create_checkout", line_items=items(MUG=2), **first | second)
        refused = model.complete(cart["id"], "b")
        paid = model.complete(cart["id"], "b", repeat_of=refused["error"]["repeat_of"])

        seen = [cart, refused, paid, model.call("get_checkout", checkout_id=cart["id"])]
        seen.append(model.call("get_order", order_id=paid["order_id"]))
        assert not [id_ for id_ in (earlier, order_id) if id_ in json.dumps(seen)]
        assert "another buyer" in refused["error"]["message"]

    def test_of_a_pending_payment_to_the_street_names_no_id_in_rest(self, acme, model, stripe):
        earlier = model.create(buyer=DETAILS, shipping_address=ADDRESS)
        stripe.fault("drop_before", account=acme.account, method="POST", path="/v1/payment_intents")
        assert model.complete(earlier, "a")["status"] == "pending"

        refused = acme.complete(model.create(buyer=BO, shipping_address=ADDRESS), "b").json()

        assert (refused["code"], earlier in json.dumps(refused)) == ("repeated_purchase", False)

    def test_with_the_same_email_and_street_names_its_checkout(self, model):
        earlier = model.create(buyer=ADA, shipping_address=ADDRESS)
        model.complete(earlier, "a")

        refused = model.complete(model.create(buyer=ADA, shipping_address=ADDRESS), "b")

        assert refused["error"]["repeat_of"] == earlier

"""One agent's key serves Ada and Bo. Bo's model learns nothing about Ada, and can still buy."""

import json
import re

import pytest

from tests.protocols.guests import Chat
from tests.protocols.models import Model, code_of, suggested_call
from tests.support.buyers.buyer import ADDRESS
from tests.support.shops.stores import add_product, items
from tests.support.spending.mandates import change_mandate, new_mandate

pytestmark = pytest.mark.slow

ADA, BO = {"email": "ada@example.com"}, {"email": "bo@example.com"}
MUGS, REUSED = items(MUG=2), "idempotency_key_reused"
# An id opens its purchase, so it is as private as the address.
PRIVATE = re.compile(f"ada@|{ADDRESS['line1']}|[0-9a-f]{{32}}(?<!req_[0-9a-f]{{32}})")


@pytest.fixture
def model(acme):
    add_product(acme)
    return Model(acme)


def buy_for_ada(model, **creation):
    """Create the checkout with `creation`, add her details, and pay with the key `pay`."""
    checkout_id = model.create(**creation)
    model.call("update_checkout", checkout_id=checkout_id, buyer=ADA, shipping_address=ADDRESS)
    return model.complete(checkout_id, "pay")


def leaks(result):
    return PRIVATE.findall(json.dumps(result))


class TestListOrders:
    @pytest.mark.fast
    def test_needs_an_email_and_lists_only_its_orders(self, model):
        order_id = buy_for_ada(model)["order_id"]

        refused = model.call("list_orders")

        assert (list(refused["error"]["errors"]), leaks(refused)) == (["email"], [])
        assert model.call("list_orders", **BO)["data"] == []
        listed = model.call("list_orders", email=" Ada@example.com")["data"]
        assert [order["order_id"] for order in listed] == [order_id]

    def test_names_only_the_emails_pending_payments(self, acme, model, stripe):
        checkout_id = model.create()
        stripe.fault("drop_before", account=acme.account, method="POST", path="/v1/payment_intents")
        assert model.complete(checkout_id, None, buyer=ADA)["status"] == "pending"

        assert model.call("list_orders", **BO)["pending_checkout_ids"] == []
        assert model.call("list_orders", **ADA)["pending_checkout_ids"] == [checkout_id]


class TestGetMandate:
    @pytest.mark.fast
    def test_needs_an_id_if_the_key_has_several(self, acme, model):
        _, bos = new_mandate(acme, description="ada@example.com"), new_mandate(acme)

        refused = model.call("get_mandate")

        assert leaks(refused) == []
        assert list(refused["error"]["errors"]) == ["mandate_id"]
        assert model.call("get_mandate", mandate_id=bos)["id"] == bos

    def test_lists_no_ended_mandate_beside_the_only_current_one(self, acme, model):
        adas, current = new_mandate(acme), new_mandate(acme)
        change_mandate(acme, adas, "revoke")

        assert [mandate["id"] for mandate in model.call("get_mandate")["data"]] == [current]

    def test_reads_the_mandate_in_the_platforms_header(self, acme):
        _, bos = new_mandate(acme), new_mandate(acme)
        chat = Chat(acme, acme.keys["agent"], headers={"Sarvex-Mandate": bos})

        assert chat.call("get_mandate")["id"] == bos

    def test_is_not_suggested_for_choosing_one_to_pay_with(self, acme, model):
        new_mandate(acme, enforce=True), new_mandate(acme, enforce=True)

        refused = model.complete(model.create(), "pay")

        assert (code_of(refused), suggested_call(refused)) == ("mandate_required", None)
        assert "`mandate`" in refused["next_step"]


def test_a_number_does_not_open_the_keys_only_order(model):
    number = buy_for_ada(model)["order"]["number"]

    for tool in ("get_order", "request_cancellation"):
        refused = model.call(tool, order_id=number)
        assert (list(refused["error"]["errors"]), leaks(refused)) == (["email"], [])


def test_a_repeat_warning_without_an_email_does_not_name_the_other_checkout(model):
    earlier = model.create()
    model.complete(earlier, None, buyer=ADA)

    cart = model.call("create_checkout", line_items=MUGS)

    assert earlier not in json.dumps(cart)
    paid = model.complete(cart["checkout_id"], None, buyer=BO, repeat_of=cart["repeat_of"])
    assert paid["status"] == "completed"


class TestTheSameKeyForACheckout:
    @pytest.mark.fast
    def test_shows_nothing_of_a_paid_checkout_and_lets_the_second_buyer_buy(self, model):
        buy_for_ada(model, idempotency_key="mugs")

        refused = model.call("create_checkout", line_items=MUGS, idempotency_key="mugs")

        assert (code_of(refused), leaks(refused)) == (REUSED, [])
        assert "has an order" in refused["error"]["message"]
        cart = model.create(idempotency_key="mugs-2", buyer=BO)
        assert model.complete(cart, "pay-2")["order"]["buyer"] == BO

    def test_shares_no_cart_that_has_no_details_yet(self, model):
        model.create(idempotency_key="mugs")

        refused = model.call("create_checkout", line_items=MUGS, idempotency_key="mugs")

        assert (code_of(refused), leaks(refused)) == (REUSED, [])
        assert "has no payment" in refused["error"]["message"]

    @pytest.mark.parametrize("first", [{}, ADA, BO], ids=["none", "hers", "replaced"])
    def test_tells_a_buyer_with_another_email_to_use_a_new_key(self, model, first):
        buy_for_ada(model, idempotency_key="mugs", buyer=first)

        refused = model.call("create_checkout", line_items=MUGS, buyer=BO, idempotency_key="mugs")

        assert (code_of(refused), leaks(refused)) == (REUSED, [])
        assert "with their email as `buyer` and a new idempotency_key" in refused["next_step"]

    @pytest.mark.fast
    def test_a_retry_with_the_email_pays_once(self, acme, model, stripe):
        paid = buy_for_ada(model, idempotency_key="mugs", buyer=ADA)

        again = model.create(idempotency_key="mugs", buyer=ADA)

        assert model.complete(again, "other")["order_id"] == paid["order_id"]
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.extended
    def test_a_retry_without_the_email_finds_its_order_with_it(self, model):
        paid = buy_for_ada(model, idempotency_key="mugs")
        refused = model.call("create_checkout", line_items=MUGS, idempotency_key="mugs")

        assert "get_request_status(idempotency_key, email=" in refused["next_step"]
        found = model.call("get_request_status", idempotency_key="mugs", **ADA)
        assert found["order_id"] == paid["order_id"]

    def test_a_cards_random_key_needs_no_email(self, model):
        key = f"sarvex_card_secret_{'5' * 48}"

        assert model.create(idempotency_key=key) == model.create(idempotency_key=key)


class TestTheSameKeyForAPayment:
    @pytest.mark.parametrize("buyer", [{}, BO], ids=["no email", "another email"])
    def test_does_not_name_the_first_checkout(self, acme, model, stripe, buyer):
        buy_for_ada(model)
        cart = model.create(buyer=buyer)

        refused = model.complete(cart, "pay")

        assert (code_of(refused), stripe.summary(acme.account).charges) == (REUSED, 1)
        assert set(leaks(refused)) <= {cart.removeprefix("cs_")}
        assert model.complete(cart, "pay-2", buyer=BO)["status"] == "completed"

    def test_leads_the_same_buyer_to_their_order(self, model):
        order_id = buy_for_ada(model)["order_id"]

        refused = model.complete(model.create(), "pay", buyer=ADA)

        assert suggested_call(refused).tool == "get_request_status"
        assert model.status("pay", **ADA)["order_id"] == order_id


class TestRequestStatus:
    @pytest.mark.parametrize("key", ["mugs", "pay"])
    def test_needs_the_purchases_email(self, model, key):
        order_id = buy_for_ada(model, idempotency_key="mugs")["order_id"]

        without, other, own = (
            model.call("get_request_status", idempotency_key=key, **buyer)
            for buyer in ({}, BO, ADA)
        )

        assert (list(without["error"]["errors"]), code_of(other)) == (["email"], "not_found")
        assert (leaks([without, other]), own["order_id"]) == ([], order_id)

    def test_does_not_name_the_checkout_of_a_rejected_call(self, model):
        checkout_id = model.create(buyer=ADA)
        model.complete(checkout_id, "pay", expected_amount_total=1)

        assert leaks(model.call("get_request_status", idempotency_key="pay", **BO)) == []

    @pytest.mark.extended
    def test_opens_a_reference_only_to_the_program_that_sends_it(self, acme, model):
        ada, bo = (
            Chat(acme, acme.keys["agent"], headers={"Sarvex-Purchase": reference})
            for reference in ("task-1", "task-2")
        )
        order_id = buy_for_ada(ada)["order_id"]
        bo.create()

        for key in ("task-1", "pay"):
            assert ada.call("get_request_status", idempotency_key=key)["order_id"] == order_id
            for other in (bo, model):
                assert leaks(other.call("get_request_status", idempotency_key=key)) == []

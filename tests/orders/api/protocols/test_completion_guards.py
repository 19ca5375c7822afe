"""Checkout completion stays safe under concurrent requests and merchant changes."""

from __future__ import annotations

import pytest
from django.db.models.functions import Now

from idempotency import request_log
from orders.api.protocols import caches, completion
from orders.api.protocols.pay import PaymentRequest
from orders.api.ucp.operations import KEY_WINDOW
from orders.checkouts.offers import PriceChanged
from orders.models import AgentSettings, Operation, Product
from tests.idempotency.rows import backdate_responses
from tests.protocols.acp import Acp
from tests.protocols.buyers import BUYERS, DECLINED, PAID
from tests.protocols.mcp import Mcp
from tests.protocols.ucp import Ucp, stock_shop
from tests.support.shops.shop import new_key
from tests.support.shops.stores import change_cart, items

pytestmark = pytest.mark.slow

DECLINED_CARD = "pm_card_chargeDeclined"


@pytest.fixture
def shop(acme):
    stock_shop(acme, ships=False)
    return acme


def amounts(shop):
    return [payment.captured for payment in shop.provider().payments() if payment.captured]


def codes(response):
    return [message["code"] for message in response.json()["messages"]]


def before_next_payment(monkeypatch, action):
    """Run `action` after the next completion has read its checkout."""
    pay = PaymentRequest.pay

    def act_then_pay(*arguments):
        monkeypatch.setattr(PaymentRequest, "pay", pay)
        action()
        return pay(*arguments)

    monkeypatch.setattr(PaymentRequest, "pay", act_then_pay)


class TestAPriceThatTheAgentHasNotSeen:
    @pytest.mark.extended
    def test_is_not_charged_after_the_merchant_changed_the_cart(self, shop):
        acp = Acp(shop)
        session_id = acp.open()
        change_cart(shop, session_id, role="merchant", line_items=items(MUG=3))
        shop.complete(session_id, new_key(), DECLINED_CARD, role="merchant")

        first, retry = acp.complete(session_id, key="k"), acp.complete(session_id, key="k")

        assert (codes(first), retry.content, amounts(shop)) == (["price_change"], first.content, [])
        assert acp.complete(session_id).json()["status"] == "completed"
        assert amounts(shop) == [4500]

    def test_is_not_charged_for_items_swapped_during_the_request(self, shop, monkeypatch):
        acp, tees = Acp(shop), items(**{"TEE-M": 2})
        session_id = acp.open()
        before_next_payment(
            monkeypatch, lambda: change_cart(shop, session_id, role="merchant", line_items=tees)
        )

        assert (codes(acp.complete(session_id)), amounts(shop)) == (["price_change"], [])

    @pytest.mark.fast
    def test_is_not_charged_by_a_request_that_was_already_running(self, shop, monkeypatch):
        acp = Acp(shop)
        session_id = acp.open()
        Product.objects.filter(merchant=shop.id).update(unit_amount=2000)
        before_next_payment(monkeypatch, lambda: acp.complete(session_id))

        assert (codes(acp.complete(session_id)), amounts(shop)) == (["price_change"], [])


@pytest.mark.parametrize(("behaviour", "status"), [("succeed", 200), ("drop_after", 409)])
def test_a_new_price_does_not_hide_a_duplicate_that_paid(shop, monkeypatch, behaviour, status):
    acp, token = Acp(shop), shop.token(behaviour, amount=3000)
    session_id, pay = acp.open(), PaymentRequest.pay

    def lose_the_race(*arguments):
        monkeypatch.setattr(PaymentRequest, "pay", pay)
        acp.complete(session_id, token, key="k")
        raise PriceChanged("The total has changed.")

    monkeypatch.setattr(PaymentRequest, "pay", lose_the_race)
    response = acp.complete(session_id, token, key="k")

    document = response.json()
    assert response.status == status
    assert document.get("code", document.get("status")) in ("idempotency_in_flight", "completed")


def test_a_late_retry_of_a_decline_does_not_make_a_paid_checkout_look_payable(shop, monkeypatch):
    acp = Acp(shop)
    session_id = acp.open()
    with monkeypatch.context() as patch:  # the process dies before it renders the decline
        patch.setattr(completion, "_translate", lambda *_: 1 / 0)
        acp.complete(session_id, DECLINED_CARD, key="k")
    acp.complete(session_id)

    assert acp.complete(session_id, DECLINED_CARD, key="k").json()["status"] == "completed"


@pytest.mark.fast
def test_a_ucp_retry_finds_its_payment_after_its_handler_is_withdrawn(shop):
    ucp = Ucp.of(shop)
    checkout_id, token = ucp.open(), shop.token("drop_after", amount=3000, method="google_pay")
    ucp.complete(checkout_id, token, key="k", handler="gpay")
    AgentSettings.objects.filter(merchant_id=shop.id).update(payment={})
    caches.clear_all()

    retry = ucp.complete(checkout_id, token, key="k", handler="gpay")

    assert (retry.json()["status"], codes(retry), amounts(shop)) == ("completed", [], [3000])


def test_an_expired_ucp_key_does_not_lend_its_token_to_another_checkout(shop):
    ucp = Ucp.of(shop)
    ucp.complete(ucp.open(), key="k")
    backdate_responses(KEY_WINDOW, merchant=shop.id)

    response = ucp.complete(ucp.open(), "other", key="k", handler="mistyped")

    assert (codes(response), amounts(shop)) == (["payment_failed"], [3000])


@pytest.mark.fast
def test_a_late_payment_on_a_cancelled_checkout_is_shown_in_every_protocol(shop):
    acp = Acp(shop)
    session_id = acp.open()
    acp.complete(session_id, DECLINED_CARD)
    acp.cancel(session_id)
    Operation.objects.filter(checkout=session_id).update(contradicted_by=f"pi_{session_id}")
    try:
        assert codes(acp.get(session_id)) == ["intervention_required"]
        assert codes(Ucp.of(shop).get(session_id)) == ["payment_under_review"]
        advice = Mcp(shop).call("get_checkout", checkout_id=session_id)["next_step"]
        assert "Do not create another checkout" in advice
    finally:  # later tests' workers would try to recover it
        Operation.objects.filter(checkout=session_id).update(contradiction_ended_at=Now())


def test_an_mcp_key_that_paid_after_a_decline_does_not_pay_another_checkout(shop):
    buyer, key = BUYERS["mcp"](shop), new_key()
    checkout_id = buyer.open()
    assert buyer.complete(checkout_id, new_key(), DECLINED_CARD).meaning == DECLINED
    assert buyer.complete(checkout_id, key, "pm_card_visa").meaning == PAID

    again = buyer.client.complete(buyer.open(), key)

    assert (again["error"]["code"], amounts(shop)) == ("idempotency_key_reused", [3000])


def test_the_key_of_an_mcp_retry_does_not_pay_another_checkout(shop):
    mcp = Mcp(shop)
    checkout_id = mcp.create()
    assert {mcp.complete(checkout_id, key)["status"] for key in ("first", "retry")} == {"completed"}
    request_log.flush_and_wait()

    again = mcp.complete(mcp.create(), "retry")

    assert (again["error"]["code"], amounts(shop)) == ("idempotency_key_reused", [3000])


def test_a_decline_is_not_stored_once_another_key_has_paid(shop, monkeypatch):
    acp, store = Acp(shop), completion._first_rendering
    session_id = acp.open()

    def pay_first(*arguments):
        monkeypatch.setattr(completion, "_first_rendering", store)
        acp.complete(session_id)
        return store(*arguments)

    monkeypatch.setattr(completion, "_first_rendering", pay_first)

    assert acp.complete(session_id, DECLINED_CARD).json()["status"] == "completed"

"""Captures, voids and refunds on either side of settlement."""

from __future__ import annotations

from functools import partial

import pytest

from orders.handlers.base import Result, Reversal
from orders.handlers.braintree.outcomes import refund_outcome
from tests.orders.handlers.braintree.steps import (
    amounts_of,
    discrepancies,
    interleave,
    look_up_later,
    payment_of,
)
from tests.support.database.restores import lose_refunds
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


class TestBeforeSettlement:
    def test_a_full_refund_is_a_void_that_reconciles_as_a_refund(self, shop, braintree):
        order = shop.buy()

        response = shop.order_action(order, "refund", {"amount": 3500})

        assert response.status == 200
        assert shop.operations()[0]["reference"] == payment_of(shop, order)
        assert '"VOIDED"' in braintree.requests(kind="refund")[0]["response"]
        shop.let_time_pass(3600)
        assert discrepancies(shop) == []
        assert amounts_of(shop, order) == (3500, 3500)

    def test_a_partial_capture_is_refunded_in_full(self, shop):
        order = shop.buy(capture="manual")
        shop.order_action(order, "capture", {"amount": 2000})

        assert shop.order_action(order, "refund", {"amount": 2000}).status == 200
        assert discrepancies(shop) == []
        assert amounts_of(shop, order) == (2000, 2000)

    @pytest.mark.usefixtures("either_account")
    def test_a_partial_refund_waits_for_settlement(self, shop, braintree):
        order, key = shop.buy(), new_key()

        early = shop.order_action(order, "refund", {"amount": 500}, key=key)

        assert (early.status, early.json()["code"]) == (409, "payment_not_settled")
        assert braintree.requests(kind="refund") == []
        braintree.settle()
        assert shop.order_action(order, "refund", {"amount": 500}, key=key).status == 200
        assert braintree.summary().amount_refunded == 500

    def test_a_void_leaves_a_capture_from_the_control_panel_alone(self, shop, braintree):
        order = shop.buy(capture="manual")
        braintree.act("capture_outside", payment=payment_of(shop, order))

        shop.order_action(order, "void")

        assert shop.operations()[0]["error"]["code"] == "already_captured"
        assert amounts_of(shop, order) == (3500, 0)
        assert braintree.summary().amount_refunded == 0

    def test_a_refund_does_not_claim_a_void_from_the_control_panel(self, shop, braintree):
        order = shop.buy()
        braintree.act("void_outside", payment=payment_of(shop, order))

        shop.order_action(order, "refund")

        assert shop.operations()[0]["error"]["code"] == "charge_already_refunded"
        discrepancies(shop)
        assert amounts_of(shop, order) == (3500, 3500)


class TestRace:
    @pytest.mark.parametrize("is_lost", [False, True])
    def test_settlement_turns_a_void_into_a_refund(self, shop, braintree, is_lost):
        order = shop.buy()
        if is_lost:
            braintree.fault("drop_after", kind="refund")
        refund = partial(shop.order_action, order, "refund", {"amount": 3500})

        interleave(shop, "refund", refund, braintree.settle)

        operation = look_up_later(shop)
        assert operation["status"] == "succeeded"
        assert operation["reference"] != payment_of(shop, order)
        assert discrepancies(shop) == []
        assert amounts_of(shop, order) == (3500, 3500)

    @pytest.mark.fast
    def test_an_expiry_during_a_capture_cancels_the_order(self, shop, braintree):
        order = shop.buy(capture="manual")
        expire = partial(braintree.expire, payment_of(shop, order))

        interleave(shop, "capture", partial(shop.order_action, order, "capture"), expire)

        assert shop.operations()[0]["error"]["code"] == "authorization_gone"


class TestLostRequest:
    @pytest.mark.sample("without_keys-500")
    @pytest.mark.usefixtures("either_account")
    @pytest.mark.parametrize("amount", [500, 3500])
    def test_a_refund_is_found_while_the_search_lags(self, shop, braintree, amount):
        order, key = shop.buy(), new_key()
        braintree.configure(search_lags=True)
        if amount < 3500:
            braintree.settle()
        braintree.fault("drop_after", kind="refund")
        shop.order_action(order, "refund", {"amount": amount}, key=key)

        assert look_up_later(shop)["status"] == "succeeded"
        assert shop.order_action(order, "refund", {"amount": amount}, key=key).status == 200
        assert len(braintree.requests(kind="refund")) == 1

    @pytest.mark.sample("without_keys")
    @pytest.mark.usefixtures("either_account")
    def test_an_absent_refund_is_never_resent(self, shop, braintree):
        order, key = shop.buy(), new_key()
        braintree.settle()
        braintree.fault("drop_before", kind="refund")
        shop.order_action(order, "refund", {"amount": 2000}, key=key)

        assert look_up_later(shop, seconds=40 * 86400)["status"] == "indeterminate"
        assert shop.order_action(order, "refund", {"amount": 2000}, key=key).status == 202
        assert shop.order_action(order, "refund", {"amount": 2000}).status >= 400
        assert len(braintree.requests(kind="refund")) == 1

    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_an_absent_capture_or_void_can_be_retried(self, shop, braintree, action):
        order, key = shop.buy(capture="manual"), new_key()
        braintree.fault("drop_before", kind=action)
        shop.order_action(order, action, key=key)

        assert look_up_later(shop)["status"] == "failed"
        assert shop.order_action(order, action, key=key).status == 200

    @pytest.mark.extended
    @pytest.mark.usefixtures("either_account")
    def test_a_refund_is_not_repeated_after_a_database_restore(self, shop, braintree):
        order, key = shop.buy(), new_key()
        braintree.settle()
        shop.order_action(order, "refund", {"amount": 500}, key=key)
        lose_refunds(shop, order)

        assert shop.order_action(order, "refund", {"amount": 500}, key=key).status == 200
        assert braintree.summary().refunds == 1
        assert amounts_of(shop, order) == (3500, 500)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("status", "result"),
    [("succeeded", Result.SUCCEEDED), ("failed", Result.DECLINED), ("pending", Result.UNKNOWN)],
)
def test_a_refund_is_unknown_until_it_is_final(status, result):
    refund = Reversal(kind="refund", reference="r1", amount=2000, currency="usd", status=status)

    assert refund_outcome(refund).result is result

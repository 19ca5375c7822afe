"""Captures, voids and refunds of Shop Pay payments, through the API."""

from __future__ import annotations

import pytest

from tests.orders.handlers.shop_pay.shops import authorize, look_up_newest, sent

pytestmark = pytest.mark.slow


class TestACaptureOrVoid:
    def test_releases_the_rest_after_a_partial_capture(self, shop):
        order, payment = authorize(shop)

        assert shop.order_action(order, "capture", {"amount": 2000}).status == 200
        shop.deliver_events()

        assert shop.order(order)["amount_captured"] == 2000
        with pytest.raises(Exception, match="exceeds the authorisation"):
            shop.provider().act("capture_outside", payment=payment, amount=1)

    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_is_not_sent_after_a_capture_in_shopify(self, shop, action):
        order, payment = authorize(shop)
        shop.provider().act("capture_outside", payment=payment, amount=1000)

        response = shop.order_action(order, action, {"amount": 2000} if action == "capture" else {})

        assert response.status == 409
        assert sent(shop, action) == []
        assert shop.order(order)["amount_captured"] == 1000

    def test_finds_an_expired_authorisation(self, shop):
        order, payment = authorize(shop)
        shop.provider().expire(payment)

        shop.order_action(order, "capture")

        assert shop.operations()[0]["error"]["code"] == "authorization_gone"
        assert sent(shop, "capture") == []

    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_with_a_lost_response_is_found_and_not_repeated(self, shop, action):
        order, _ = authorize(shop)
        shop.provider().fault("drop_after", kind=action)

        assert shop.order_action(order, action).status == 202

        assert look_up_newest(shop)["status"] == "succeeded"
        assert len(sent(shop, action)) == 1

    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_counts_only_once_its_transaction_succeeds(self, shop, action):
        order, _ = authorize(shop)
        shop.provider().configure(transaction_status="FAILURE")
        assert shop.order_action(order, action).status == 402
        shop.provider().configure(transaction_status="PENDING")
        assert shop.order_action(order, action).status == 202
        assert look_up_newest(shop)["waiting_for"] == "provider"

        shop.catch_up()

        assert shop.operations()[0]["status"] == "succeeded"


class TestARefund:
    @pytest.mark.sample("True-1000")
    @pytest.mark.parametrize(("succeeded", "refunded"), [(True, 1000), (False, 0)])
    def test_counts_only_once_its_transaction_succeeds(self, shop, succeeded, refunded):
        order = shop.buy("slow_refund")
        assert shop.order_action(order, "refund", {"amount": 1000}).status == 202
        shop.deliver_events()
        assert shop.order(order)["amount_refunded"] == 0

        shop.provider().end_refund(shop.operations()[0]["reference"], succeeded=succeeded)
        shop.deliver_events()

        assert shop.operations()[0]["status"] == ("succeeded" if succeeded else "failed")
        assert shop.order(order)["amount_refunded"] == refunded

    def test_is_spread_over_several_captures(self, shop):
        order, payment = authorize(shop)
        for amount in (1000, 2500):
            shop.provider().act("capture_outside", payment=payment, amount=amount)
        shop.deliver_events()

        assert shop.order_action(order, "refund", {"amount": 600}).status == 200
        assert shop.order_action(order, "refund", {"amount": 900}).status == 200

        parts = sent(shop, "refund")[1]["input"]["transactions"]
        assert [part["amount"] for part in parts] == ["4.00", "5.00"]

    def test_that_never_arrived_is_not_mistaken_for_one_made_in_shopify(self, shop):
        order = shop.buy()
        shop.provider().fault("drop_before", kind="refund")
        assert shop.order_action(order, "refund", {"amount": 1000}).status == 202

        shop.provider().refund_outside(shop.order(order)["payment"]["reference"], 1000)
        shop.let_time_pass(24 * 3600)

        assert look_up_newest(shop)["error"]["code"] == "not_sent"

    @pytest.mark.fast
    @pytest.mark.parametrize("read_back_fails", [False, True])
    def test_with_a_key_conflict_is_not_declined(self, shop, read_back_fails):
        order = shop.buy()
        error = '{"message": "This request is currently in progress, please try again."}'
        body = f'{{"data": {{"refundCreate": {{"refund": null, "userErrors": [{error}]}}}}}}'
        shop.provider().fault("error_before", kind="refund", status=200, body=body)
        if read_back_fails:
            shop.provider().fault("error_before", kind="read", nth=2, status=503)

        assert shop.order_action(order, "refund").status == 202

    def test_of_a_disputed_payment_is_declined(self, shop):
        order = shop.buy()
        shop.provider().dispute(shop.order(order)["payment"]["reference"])

        shop.order_action(order, "refund")  # a partial refund would read the dispute first

        assert shop.operations()[0]["error"]["code"] == "charge_disputed"

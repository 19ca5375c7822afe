"""Captures, voids, refunds and disputes, which Adyen decides by webhook."""

from __future__ import annotations

import pytest

from orders.models import Order
from tests.orders.handlers.adyen.support import (
    deliver,
    last_operation,
    look_up,
    lose_webhooks,
    payment_of,
    post,
    signed_item,
    webhook,
)

pytestmark = pytest.mark.slow


def bought(shop, **checkout):
    order = shop.buy(**checkout)
    shop.deliver_events()
    return order


def discrepancy(order_id):
    return Order.objects.get(id=order_id).provider_differs


@pytest.mark.sample("refund")
@pytest.mark.parametrize("action", ["capture", "void", "refund"])
def test_a_modification_is_pending_until_its_webhook(shop, action):
    order = bought(shop, capture="automatic" if action == "refund" else "manual")

    assert shop.order_action(order, action).status == 202
    operation = look_up(shop, after=3600)
    assert (operation.status, operation.waiting_for) == ("indeterminate", "provider")

    shop.deliver_events()
    assert last_operation(shop).status == "succeeded"


def test_a_modification_without_a_webhook_becomes_unknown_but_never_fails(shop):
    shop.order_action(bought(shop), "refund")
    lose_webhooks(shop)
    operation = look_up(shop, after=4 * 24 * 3600)

    assert (operation.status, operation.waiting_for) == ("indeterminate", "")


def test_a_lost_response_is_matched_by_our_reference(shop):
    order = bought(shop)
    shop.provider().refund_outside(payment_of(shop, order), 500)
    shop.provider().fault("drop_after", kind="refund")
    shop.order_action(order, "refund", {"amount": 500})
    outside, ours = (event for event in shop.provider().events() if event.type == "REFUND")

    shop.deliver(outside)
    assert last_operation(shop).status == "indeterminate"
    shop.deliver(ours)

    assert last_operation(shop).status == "succeeded"
    assert shop.order(order)["amount_refunded"] == 1000


def test_a_webhook_with_the_payments_reference_is_matched_by_adyens_id(shop):
    order = bought(shop)
    shop.order_action(order, "refund")
    item = signed_item(
        shop,
        eventCode="REFUND",
        pspReference=last_operation(shop).reference,
        originalReference=payment_of(shop, order),
    )
    post(shop, webhook(item))

    assert last_operation(shop).status == "succeeded"
    assert shop.order(order)["amount_refunded"] == 3500


class TestCapture:
    def test_of_an_expired_authorisation_fails_and_cancels_the_order(self, shop):
        order = bought(shop, capture="manual")
        shop.provider().expire(payment_of(shop, order))
        shop.order_action(order, "capture")
        deliver(shop, "CAPTURE", "EXPIRE")

        assert last_operation(shop).status == "failed"
        assert shop.order(order)["status"] == "cancelled"

    def test_is_not_declined_when_the_uncaptured_amount_expires(self, shop):
        order = bought(shop, capture="manual")
        shop.order_action(order, "capture", {"amount": 2000})
        expiry = signed_item(shop, eventCode="EXPIRE", pspReference=payment_of(shop, order))
        post(shop, webhook(expiry))
        assert last_operation(shop).status == "indeterminate"
        shop.deliver_events()

        assert last_operation(shop).status == "succeeded"
        assert shop.order(order)["amount_captured"] == 2000

    @pytest.mark.parametrize("mode", ["automatic", "manual"])
    def test_that_fails_later_is_flagged_until_adyen_recaptures(self, shop, mode):
        order = bought(shop, capture=mode)
        if mode == "manual":
            shop.order_action(order, "capture")
            shop.deliver_events()

        shop.provider().act("fail_capture", payment=payment_of(shop, order))
        shop.deliver_events()
        assert discrepancy(order) == "capture failed, 0.00 USD captured"

        shop.provider().act("recapture", payment=payment_of(shop, order))
        shop.deliver_events()
        assert discrepancy(order) == ""

    def test_whose_failure_arrives_first_does_not_confirm_the_order(self, shop):
        order = bought(shop, capture="manual")
        shop.order_action(order, "capture")
        shop.provider().act("fail_capture", payment=payment_of(shop, order))
        deliver(shop, "CAPTURE_FAILED", "CAPTURE")

        assert last_operation(shop).error_code == "capture_failed"
        assert shop.order(order)["amount_captured"] == 0


class TestRefund:
    def test_that_fails_after_its_success_is_refundable_again(self, shop):
        order = bought(shop)
        shop.order_action(order, "refund", {"amount": 1000})
        shop.deliver_events()
        assert shop.order(order)["amount_refunded"] == 1000

        shop.provider().end_refund(last_operation(shop).reference, succeeded=False)
        shop.deliver_events()

        assert shop.order(order)["amount_refunded"] == 0

    def test_that_adyen_rejects_fails_with_the_reason(self, shop):
        order = shop.buy("slow_refund")
        shop.order_action(order, "refund")
        shop.provider().end_refund(last_operation(shop).reference, succeeded=False)
        shop.deliver_events()

        assert "Insufficient in-process funds" in last_operation(shop).error_message
        assert shop.order(order)["amount_refund_pending"] == 0


@pytest.mark.parametrize(("won", "status"), [(True, "won"), (False, "lost")])
def test_a_chargeback_is_tracked_until_it_is_won_or_lost(shop, won, status):
    order = bought(shop)
    dispute = shop.provider().dispute(payment_of(shop, order))
    shop.deliver_events()
    assert shop.order(order)["amount_disputed"] == 3500

    shop.provider().end_dispute(dispute, won=won)
    shop.deliver_events()

    [movement] = Order.objects.get(id=order).external_movements.all()
    assert (movement.reference, movement.status) == (dispute, status)
    assert movement.answer_due_at is not None


def test_a_fraud_notification_warns_on_the_order(shop):
    order = bought(shop)
    payment = payment_of(shop, order)
    item = signed_item(shop, eventCode="NOTIFICATION_OF_FRAUD", originalReference=payment)
    post(shop, webhook(item))

    assert Order.objects.get(id=order).fraud_warning == "early_fraud_warning"

"""Refunding and shipping an order whose payment is disputed."""

from __future__ import annotations

from importlib import import_module

import pytest
from django.db import connection

from orders.models import Order
from tests.orders.api.late_money import deliver
from tests.orders.api.merchant_events import events_of
from tests.orders.api.payments import money, payment_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def disputed_order(shop, stripe, amount, status="lost"):
    """Return an order of 100.00 with a dispute that allows refunding the remainder."""
    order_id = shop.bought(shipping_amount=7000)
    dispute = stripe.dispute(payment_of(shop, order_id), amount=amount)
    shop.post_events(stripe)
    stripe.move_dispute(dispute["id"], status, is_charge_refundable=amount < 10000)
    shop.post_events(stripe)
    return order_id


@pytest.mark.extended
class TestRefundingTheUndisputedAmount:
    def test_is_limited_to_the_undisputed_amount(self, acme, stripe):
        order_id = disputed_order(acme, stripe, 3000)
        assert events_of(acme, "order")[-1]["amount_refundable"] == 7000

        error = acme.order_action(order_id, "refund", {"amount": 7001}).json()
        assert error["code"] == "refund_exceeds_captured"
        assert "30.00 USD disputed" in error["detail"]
        assert acme.order_action(order_id, "refund", {"amount": 7000}).status == 200
        assert money(acme, order_id) == (7000, 0, 3000, 0)

    def test_works_for_a_dispute_from_before_the_upgrade(self, acme, stripe):
        order_id = disputed_order(acme, stripe, 3000)
        Order.objects.filter(id=order_id).update(dispute_allows_refund=False)

        assert acme.order_action(order_id, "refund").json()["amount"] == 7000

    def test_is_offered_after_the_upgrade(self, acme, stripe):
        order_id = disputed_order(acme, stripe, 3000)
        Order.objects.filter(id=order_id).update(dispute_allows_refund=False)
        with connection.cursor() as cursor:
            cursor.execute(import_module("orders.migrations.0087_recheck_payments").SCHEDULE)
        deliver(acme, acme.order(order_id)["idempotency_key"])

        assert acme.order(order_id)["amount_refundable"] == 7000


class TestShipping:
    @pytest.mark.extended
    @pytest.mark.parametrize("status", ["lost", "under_review"])
    @pytest.mark.parametrize("override", ["despite_dispute", "despite_refund"])
    def test_needs_an_override_after_a_full_dispute(self, acme, stripe, status, override):
        order_id = disputed_order(acme, stripe, 10000, status)

        response = acme.order_action(order_id, "ship")

        assert response.status == 409
        assert "despite_dispute" in response.json()["detail"]
        assert acme.order_action(order_id, "ship", {override: True}).status == 200

    @pytest.mark.fast
    @pytest.mark.parametrize("refund", [6999, 7000])
    def test_waits_for_a_dispute_however_much_else_is_refunded(self, acme, stripe, refund):
        order_id = disputed_order(acme, stripe, 3000)
        assert acme.order_action(order_id, "refund", {"amount": refund}).status == 200

        refused = acme.order_action(order_id, "ship")

        assert "disputed" in refused.json()["confirm_with"]["despite_holds"]

    def test_is_allowed_once_the_dispute_is_won(self, acme, stripe):
        assert acme.order_action(disputed_order(acme, stripe, 10000, "won"), "ship").status == 200

"""The states of real purchases, and the filters that find them."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from orders.core.purchase_status.flags import StatusFlag
from orders.currencies import format_amount
from orders.models import CheckoutSession, Order
from orders.purchases.order_states import orders_in
from orders.purchases.purchase_facts import (
    checkout_has_state,
    has_state,
    states_of_checkouts,
    states_of_orders,
)
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import make_late_charge
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import bought, close_all, lose_purchase
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


def paid_orders(shop: Shop, stripe: SandboxControl) -> dict[str, StatusFlag]:
    """Create orders in each state, and return their expected states by ID."""
    orders = {
        shop.bought(): StatusFlag.TO_SHIP,
        shop.bought(capture="manual"): StatusFlag.AUTHORISED,
    }

    def add(order_id: str, flag: StatusFlag) -> str:
        orders[order_id] = flag
        return order_id

    assert shop.order_action(add(shop.bought(), StatusFlag.SHIPPED), "ship").status == 200
    partly_refunded = add(shop.bought(), StatusFlag.PARTIALLY_REFUNDED)
    assert shop.order_action(partly_refunded, "ship").status == 200
    assert shop.order_action(partly_refunded, "refund", {"amount": 500}).status == 200
    assert shop.order_action(add(shop.bought(), StatusFlag.REFUNDED), "refund").status == 200
    assert (
        shop.order_action(add(shop.bought(capture="manual"), StatusFlag.CANCELLED), "void").status
        == 200
    )
    refund_pending = add(shop.bought("pm_card_pendingRefund"), StatusFlag.REFUND_PENDING)
    assert shop.order_action(refund_pending, "refund").status == 202
    unknown = add(shop.bought(), StatusFlag.BEING_CHECKED)
    stripe.fault("drop_after", account=shop.account, path="/v1/refunds", method="POST")
    assert shop.order_action(unknown, "refund", {"amount": 700}).status == 202
    failed = add(shop.bought(), StatusFlag.REFUND_FAILED)
    refund = shop.order_action(failed, "refund").json()
    stripe.end_refund(refund["reference"], "failed")
    shop.post_events(stripe, "refund.failed")
    for flag, outcome in (
        (StatusFlag.DISPUTED, ""),
        (StatusFlag.DISPUTE_LOST, "lost"),
        (StatusFlag.TO_SHIP, "won"),
    ):
        disputed = add(shop.bought(), flag)
        payment = shop.order(disputed)["payment"]["reference"]
        dispute = stripe.dispute(payment, account=shop.account)
        if outcome:
            stripe.move_dispute(dispute["id"], outcome)
    inquired = add(shop.bought("pm_card_createDisputeInquiry"), StatusFlag.INQUIRY)
    shop.post_events(
        stripe,
        *{event["type"] for event in stripe.events(shop.account) if "dispute" in event["type"]},
    )
    assert shop.order(inquired)["amount_disputed"] == 0
    return orders


def checkouts_without_orders(shop: Shop, stripe: SandboxControl) -> dict[str, StatusFlag]:
    """Create checkouts without orders, and return their expected states by ID."""
    declined, unknown, canceled = shop.checkout(), shop.checkout(), shop.checkout()
    unpaid, expired = shop.checkout(), shop.checkout()
    charged_late, _, _ = make_late_charge(shop, stripe)
    assert (
        shop.complete(declined, new_key(), "pm_card_chargeDeclinedInsufficientFunds").status == 402
    )
    stripe.fault("drop_after", account=shop.account, path="/v1/payment_intents", method="POST")
    assert shop.complete(unknown, new_key()).status == 202
    shop.call("POST", f"/checkout/{canceled}/cancel", {}, role="merchant")
    CheckoutSession.objects.filter(id=expired).update(expires_at="2026-01-01T00:00:00Z")
    return {
        charged_late: StatusFlag.CHARGED_WITHOUT_ORDER,
        declined: StatusFlag.REFUSED,
        unknown: StatusFlag.BEING_CHECKED,
        canceled: StatusFlag.CANCELED,
        unpaid: StatusFlag.UNPAID,
        expired: StatusFlag.EXPIRED,
    }


class TestOrderStates:
    @pytest.mark.extended
    def test_match_the_expected_states_and_filters(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        expected = paid_orders(acme, stripe)
        rows = Order.objects.filter(merchant=acme.id)

        states = states_of_orders(rows)

        assert {order_id: state.code for order_id, state in states.items()} == expected
        for flag in StatusFlag:
            found = set(rows.filter(has_state(flag)).values_list("id", flat=True))
            assert found == {order_id for order_id, code in expected.items() if code == flag}, flag

    def test_include_the_capture_deadline(self, acme: Shop) -> None:
        order_id = acme.bought(capture="manual")

        state = states_of_orders(Order.objects.filter(id=order_id))[order_id]

        due = datetime.now(UTC) + timedelta(days=7)
        assert f"Capture the payment by {due.day} {due:%B}" in state.advice


class TestCheckoutStates:
    def test_match_the_expected_states_and_filters(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        expected = checkouts_without_orders(acme, stripe)
        rows = CheckoutSession.objects.filter(merchant=acme.id)

        states = states_of_checkouts(rows)

        assert {checkout_id: state.code for checkout_id, state in states.items()} == expected
        for flag in StatusFlag:
            found = set(rows.filter(checkout_has_state(flag)).values_list("id", flat=True))
            assert found == {row_id for row_id, code in expected.items() if code == flag}, flag

    def test_include_the_decline_reason(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_card_chargeDeclinedInsufficientFunds")

        [state] = states_of_checkouts(CheckoutSession.objects.filter(id=checkout)).values()

        assert "insufficient funds" in state.headline
        assert state.headline.endswith("No money was taken.")


@pytest.mark.usefixtures("alone")
class TestStatesAfterARestore:
    def test_lost_purchase_that_is_paid_again_is_charged_twice(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, _, lost = bought(acme)
        lose_purchase(checkout)
        assert acme.complete(checkout, new_key()).status == 200
        assert stripe.summary(acme.account).charges == 2
        reconciled(acme)
        rows = Order.objects.filter(merchant=acme.id)

        [state] = states_of_orders(rows).values()

        assert state.code == StatusFlag.CHARGED_TWICE
        assert format_amount(lost["amount_total"], "usd") in state.headline
        found = orders_in(rows, [StatusFlag.CHARGED_TWICE], merchants=[acme.id])
        assert [order.checkout_id for order in found] == [checkout]

    @pytest.mark.extended
    def test_cancelled_order_may_have_a_lost_payment(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = acme.bought(capture="manual")
        stripe.expire(acme.order(order)["payment"]["reference"])
        acme.post_events(stripe, "payment_intent.canceled")
        rows = Order.objects.filter(id=order)
        assert [state.code for state in states_of_orders(rows).values()] == [StatusFlag.CANCELLED]

        close_all()

        assert [state.code for state in states_of_orders(rows).values()] == [StatusFlag.RESTORING]
        assert orders_in(rows, [StatusFlag.RESTORING], merchants=[acme.id]).get().id == order

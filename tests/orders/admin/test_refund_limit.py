"""Refunds that support can submit without approval."""

from __future__ import annotations

from functools import partial

import pytest

from orders.models import Order, RefundRequest
from orders.refunds.support_limit import left_within_limit
from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import order_of, page, refund_request_by, set_support_limit
from tests.orders.api.late_money import fail_as_not_sent
from tests.support.database.threads import Threads, at_once
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, staff_of


class TestARefundWithinTheLimit:
    @pytest.mark.extended
    def test_needs_no_approval(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        set_support_limit(acme, 1000)
        order_id = order_of(acme)

        page_text = support.do(page(order_id, "refund"), amount="10.00", reason="Late")

        assert "10.00 USD refunded." in page_text
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.fast
    def test_counts_every_earlier_refund_even_if_its_outcome_is_unknown(self, acme, support):
        set_support_limit(acme, 2500)
        order_id = order_of(acme)
        path = page(order_id, "refund")
        acme.provider().fault("drop_before", kind="refund")

        for amount in ("10.00", "11.00", "9.00"):
            support.send(path, support.form(path, amount=amount, reason="Late"))

        order = acme.order(order_id)
        assert (order["amount_refund_pending"], order["amount_refunded"]) == (1000, 1100)
        assert RefundRequest.objects.filter(order_id=order_id).count() == 1

    def test_is_made_once_when_the_form_is_resubmitted(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        set_support_limit(acme, 1000)
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="10.00", reason="Late")

        at_once(*[partial(support.send, page(order_id, "refund"), form)] * 2)
        support.send(page(order_id, "refund"), form)

        assert stripe.summary(acme.account).amount_refunded == 1000
        assert RefundRequest.objects.filter(order_id=order_id).count() == 0

    @pytest.mark.extended
    def test_limit_is_cumulative(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        set_support_limit(acme, 1000)
        order_id = order_of(acme)

        for _ in range(3):
            support.do(page(order_id, "refund"), amount="6.00", reason="Late", despite_repeat="on")

        assert stripe.summary(acme.account).amount_refunded == 600
        assert RefundRequest.objects.filter(order_id=order_id).count() == 1

    @pytest.mark.fast
    def test_late_refund_is_recovered_even_if_the_limit_is_used_up(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        set_support_limit(acme, 2000)
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="20.00", reason="Late")
        with Threads(1) as pool:
            stripe.gate("late", when="in_transit", account=acme.account, method="POST", times=1)
            future = pool.submit(support.send, page(order_id, "refund"), form)
            assert stripe.waiting_at("late", at_least=1) == 1
            fail_as_not_sent(acme, acme.operations(order_id=order_id)[0]["idempotency_key"])
            staff_of("support").do(page(order_id, "refund"), amount="5.00", reason="Late")
            stripe.open_gate("late")
            future.result(TEST_TIMEOUT)
        assert left_within_limit(Order.objects.get(id=order_id)) == 0

        support.send(page(order_id, "refund"), form)

        assert acme.order(order_id)["amount_refunded"] == 2500
        assert RefundRequest.objects.filter(order_id=order_id).count() == 0

    @pytest.mark.extended
    def test_does_not_count_refunds_by_finance(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        set_support_limit(acme, 1000)
        order_id = order_of(acme)
        finance.do(page(order_id, "refund"), amount="20.00", reason="Goodwill")

        support.do(page(order_id, "refund"), amount="10.00", reason="Late")

        assert stripe.summary(acme.account).amount_refunded == 3000

    @pytest.mark.extended
    @pytest.mark.parametrize("currency", ["eur", "jpy"])
    def test_needs_approval_in_another_currency(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, currency: str
    ) -> None:
        set_support_limit(acme, 1000)
        order_id = order_of(acme, currency=currency, shipping_amount=0)

        refund_request_by(support, order_id, "5")

        assert stripe.summary(acme.account).refunds == 0

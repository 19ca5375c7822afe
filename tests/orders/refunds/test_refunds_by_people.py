"""Unit tests of approvals, support's limit and the amount owed. An order is 35.00 USD."""

from dataclasses import replace

import pytest
from django.utils import timezone

from orders.accounting.refund_records import read_account
from orders.accounting.refunds_owed import amounts_owed
from orders.core.rules.item_rules import ItemChoice
from orders.core.rules.order_rules import AmountRefundedChanged, InvalidTransition
from orders.models import Order
from orders.order_requests.accept_request import Decision, accept_request
from orders.order_requests.acceptance import Options
from orders.refunds import request_refund
from orders.refunds.approve_refund import OwnRequest, approve_refund
from orders.refunds.record_offline_refund import record_as_paid
from orders.refunds.refund_command import RefundCommand
from orders.refunds.refund_request_rules import (
    AlreadyDecided,
    AlreadyRefundedOffline,
    RefundTotalsSnapshot,
)
from orders.refunds.reject_refund import reject_refund
from orders.refunds.request_refund import AlreadyRequested
from orders.refunds.support_limit import AboveLimit, left_within_limit
from tests.orders.admin.conftest import set_support_limit
from tests.orders.api.late_money import post_cancel
from tests.orders.payouts.steps import staff_claim
from tests.orders.ui.purchases.test_refunds_owed import fail, refund
from tests.support.buyers.order_requests import requested
from tests.support.shops.shop import new_key

NO_REFUNDS = RefundTotalsSnapshot(refunded=0, pending=0)
QUEUED = {"Prefer": "respond-async"}


def claim(shop, order_id, actor="staff:finance"):
    return replace(staff_claim(shop, order_id), actor=actor, route="refund_order")


def request_approval(shop, order_id, amount=1000, snapshot=NO_REFUNDS, items=None):
    support = claim(shop, order_id, "staff:support")
    command = RefundCommand(amount=amount, reason="Late", snapshot=snapshot, items=items)
    return request_refund.request_approval(command, claim=support, now=timezone.now())


def approve(shop, request, actor="staff:finance"):
    approver = claim(shop, request.order_id, actor)
    return approve_refund(request_id=request.id, claim=approver, now=timezone.now())


def reject(shop, request):
    finance = claim(shop, request.order_id)
    reject_refund(request_id=request.id, claim=finance, note="No.", now=timezone.now())


def pay_another_way(shop, order_id, amount):
    finance = claim(shop, order_id)
    command = RefundCommand(amount=amount, reason="Cash", is_offline=True)
    record_as_paid(command, expected_owed=amount, claim=finance, now=timezone.now())


def owed(order_id):
    return amounts_owed([order_id])[order_id]


class TestARefundRequest:
    def test_refunds_its_items_once_after_a_second_user_approves(self, acme, stripe):
        order_id = acme.bought()
        request = request_approval(acme, order_id, None, items=ItemChoice(quantities={0: 1}))
        with pytest.raises(AlreadyRequested):
            request_approval(acme, order_id)
        with pytest.raises(OwnRequest):
            approve(acme, request, request.asked_by)

        statuses = [approve(acme, request, actor).status for actor in ("staff:ada", "staff:bob")]

        assert (statuses, stripe.summary(acme.account).amount_refunded) == ([200, 200], 1500)
        assert acme.order(order_id)["line_items"][0]["quantity_refunded"] == 1

    @pytest.mark.parametrize("headers", [None, QUEUED], ids=["succeeded", "pending"])
    def test_cannot_be_approved_after_another_refund(self, acme, headers):
        order_id = acme.bought()
        request = request_approval(acme, order_id)
        acme.order_action(order_id, "refund", {"amount": 1000}, headers=headers)

        with pytest.raises(AmountRefundedChanged):
            approve(acme, request)

    def test_and_a_payment_made_another_way_exclude_each_other(self, acme, stripe):
        order_id = acme.bought()
        fail(acme, stripe, refund(acme, order_id, 1000))
        request = request_approval(acme, order_id)

        with pytest.raises(InvalidTransition, match="awaiting approval"):
            pay_another_way(acme, order_id, 1000)
        reject(acme, request)
        with pytest.raises(AlreadyDecided):
            approve(acme, request)
        pay_another_way(acme, order_id, 1000)

        with pytest.raises(AlreadyRefundedOffline):
            request_approval(acme, order_id)


class TestAFailedRefund:
    def test_is_owed_until_a_replacement_is_sent_or_a_dispute_takes_the_money(self, acme, stripe):
        order_id = acme.bought()
        fail(acme, stripe, refund(acme, order_id, 1000))
        queued = acme.order_action(order_id, "refund", {"amount": 600}, headers=QUEUED).json()
        assert owed(order_id) == 400

        post_cancel(acme, queued)

        assert owed(order_id) == 1000
        refund(acme, order_id, 100)
        assert [split.amount for split in read_account(Order.objects.get(id=order_id)).refunds] == [
            100
        ]
        Order.objects.filter(id=order_id).update(amount_disputed=3200)
        assert owed(order_id) == 200

    def test_is_not_retried_after_a_payment_made_another_way(self, acme, stripe):
        order_id, key = acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 503

        pay_another_way(acme, order_id, 1000)

        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 409


def test_a_request_that_support_accepts_stays_within_its_limit_and_counts(acme):
    order_id = acme.bought()
    request_id = requested(acme, order_id)["id"]
    decision = Decision(options=Options(), seen=NO_REFUNDS, is_limited=True)

    def accept(**changes):
        return accept_request(
            claim=claim(acme, order_id, "staff:support"),
            request_id=request_id,
            decision=replace(decision, **changes),
            now=timezone.now(),
        )

    set_support_limit(acme, 3499)
    with pytest.raises(AboveLimit):
        accept()
    set_support_limit(acme, 3500)
    with pytest.raises(AmountRefundedChanged):
        accept(expected_amount=0)
    with pytest.raises(AlreadyRefundedOffline):
        accept(seen=replace(NO_REFUNDS, offline=1))

    assert accept().status == 200
    assert left_within_limit(Order.objects.get(id=order_id)) == 0

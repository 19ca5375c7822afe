"""Repeated keys, conflicts and look-ups, at the handler."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest
from django.utils import timezone

from orders.handlers.base import Result
from orders.handlers.look_up_request import Span
from orders.merchants.credentials import save_credentials
from tests.orders.handlers.paypal.calls import charge_request, handler_of, look_up_for, modification
from tests.support.database.threads import Threads
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow


@pytest.fixture
def handler(shop):
    return handler_of(shop)


@pytest.fixture
def paid(shop, handler):
    return lambda **changes: handler.charge(charge_request(shop.token(), **changes)).reference


class TestRepeatedKey:
    def test_is_no_success_for_another_order(self, shop, paypal, handler):
        first = charge_request(shop.token())
        handler.charge(first)

        outcome = handler.charge(replace(first, token=shop.token()))

        assert (outcome.result, outcome.code) == (Result.UNKNOWN, "other_payment")
        assert paypal.summary().charges == 1

    @pytest.mark.parametrize("kind", ["capture", "void", "refund"])
    def test_is_no_success_for_another_payment(self, handler, paid, kind):
        first, send = modification(paid(capture=kind == "refund")), getattr(handler, kind)
        assert send(first).result is Result.SUCCEEDED

        outcome = send(replace(first, payment=paid(capture=kind == "refund")))

        assert (outcome.result, outcome.code) == (Result.UNKNOWN, "other_payment")

    def test_is_no_success_for_another_refund(self, handler, paid):
        first = modification(paid(), amount=500)
        handler.refund(first)

        outcome = handler.refund(
            modification(first.payment, amount=500, handler_key=first.handler_key)
        )

        assert (outcome.result, outcome.code) == (Result.UNKNOWN, "other_payment")


class TestSecondAttemptOnAnOrder:
    def test_is_not_confused_with_the_declined_one(self, shop, paypal, handler):
        token = shop.token("decline_in_response")
        first, second = charge_request(token), charge_request(token)
        handler.charge(first)
        paypal.act("approve", payment=token)
        assert handler.prepare_charge(second) == token

        assert handler.look_up_charge(look_up_for(second)).result is Result.NOT_SENT
        assert handler.charge(second).result is Result.SUCCEEDED
        assert handler.look_up_charge(look_up_for(first)).result is Result.DECLINED
        assert handler.look_up_charge(look_up_for(second)).result is Result.SUCCEEDED


class TestConflict:
    def test_is_a_success_if_the_order_has_this_operations_capture(self, stripe, shop, handler):
        request = charge_request(shop.token())
        handler.charge(request)
        stripe.shift_clock(7 * 3600)  # PayPal has forgotten the key

        assert handler.charge(replace(request, prepared=request.token)).result is Result.SUCCEEDED

    @pytest.mark.fast
    def test_is_unknown_while_the_order_shows_nothing(self, shop, paypal, handler):
        paypal.fault("error_before", kind="charge", status=422, code="ORDER_COMPLETION_IN_PROGRESS")

        assert handler.charge(charge_request(shop.token())).result is Result.UNKNOWN

    @pytest.mark.parametrize("kind", ["capture", "void"])
    def test_reports_a_capture_made_after_the_first_read(
        self, stripe, shop, paypal, handler, paid, kind
    ):
        request = modification(paid(capture=False))
        paypal.gate(shop.id, kind=kind)
        with Threads() as threads:
            sent = threads.submit(getattr(handler, kind), request)
            stripe.waiting_at(shop.id, at_least=1)
            paypal.act("capture_outside", payment=request.payment, amount=1000)
            stripe.open_gate(shop.id)

        assert (sent.result().code, sent.result().captured_amount) == ("already_captured", 1000)


class TestAbsence:
    def test_is_proven_by_an_unpaid_order(self, shop, handler):
        outcome = handler.look_up_charge(look_up_for(charge_request(shop.token())))

        assert outcome.result is Result.NOT_SENT
        assert outcome.absent_at is not None

    def test_is_not_proven_by_a_capture_that_may_have_lost_its_label(self, shop, paypal, handler):
        request = charge_request(shop.token())
        paypal.act("capture_outside", payment=request.token)

        outcome = handler.look_up_charge(look_up_for(request, prepared=request.token))

        assert (outcome.result, outcome.absent_at) == (Result.NOT_SENT, None)

    @pytest.mark.parametrize(("amount", "is_proven"), [(500, False), (400, True)])
    def test_is_not_proven_beside_an_equal_unlabelled_refund(
        self, paypal, handler, paid, amount, is_proven
    ):
        request = modification(paid(), amount=500)
        paypal.refund_outside(request.payment, amount)

        outcome = handler.look_up_refund(look_up_for(request))

        assert (outcome.result, outcome.absent_at is not None) == (Result.NOT_SENT, is_proven)

    def test_is_not_proven_by_another_account(self, shop, handler, paid):
        request, rival = charge_request(shop.token()), open_shop("rival", handlers=("paypal",))
        handler.charge(request)
        other = handler_of(rival)

        assert other.look_up_charge(look_up_for(request)).absent_at is None
        assert other.look_up_refund(look_up_for(modification(paid()))).result is Result.UNKNOWN

    @pytest.mark.parametrize(
        ("case", "is_proven"),
        [("unlisted", True), ("listed", False), ("late_report", False), ("other_report", False)],
    )
    def test_of_a_deleted_order_needs_the_report(self, stripe, shop, paypal, case, is_proven):
        request, sent_at = charge_request(shop.token()), timezone.now()
        if case == "listed":
            handler_of(shop).charge(replace(request, token=shop.token()))
        if case == "late_report":
            paypal.configure(report_delay=5 * 3600)
        if case == "other_report":
            values = {**paypal.credentials(), "merchant_id": "FORMER2345678"}
            save_credentials(merchant_id=shop.id, handler="paypal", values=values)
        stripe.shift_clock(4 * 3600)
        spans = (Span(begin=sent_at - timedelta(minutes=5)),)

        outcome = handler_of(shop).look_up_charge(
            look_up_for(request, sent_at=sent_at, spans=spans)
        )

        assert (outcome.result, outcome.absent_at is not None) == (Result.NOT_SENT, is_proven)

    @pytest.mark.parametrize(
        "body", ['{"id": "%s"}', '{"id": "%s", "status": "COMPLETED", "purchase_units": [{}]}']
    )
    def test_is_not_proven_by_a_partial_order(self, shop, paypal, handler, body):
        request = charge_request(shop.token())
        paypal.fault("error_before", kind="read", status=200, body=body % request.token)

        assert handler.look_up_charge(look_up_for(request)).result is Result.UNKNOWN


class TestCaptureOfAnAuthorisation:
    @pytest.mark.fast
    def test_waits_while_pending_and_then_fails(self, paypal, handler, paid):
        request = modification(paid(capture=False))
        paypal.configure(capture_status="PENDING")
        pending = handler.capture(request)
        assert (pending.result, pending.waiting_for) == (Result.UNKNOWN, "provider")

        paypal.act("fail_capture", payment=request.payment)

        outcome = handler.look_up_capture(look_up_for(request, reference=pending.reference))
        assert outcome.result is Result.DECLINED

    def test_can_follow_a_declined_one(self, paypal, handler, paid):
        first = modification(paid(capture=False))
        second = modification(first.payment)
        paypal.configure(capture_status="DECLINED")
        assert handler.capture(first).result is Result.DECLINED
        paypal.configure(capture_status="COMPLETED")

        assert handler.look_up_capture(look_up_for(second)).result is Result.NOT_SENT
        assert handler.capture(second).result is Result.SUCCEEDED

    def test_fails_after_29_days(self, stripe, handler, paid):
        request = modification(paid(capture=False))
        stripe.shift_clock(30 * 86400)

        assert handler.capture(request).code == "authorization_gone"

"""Decisions of the payment flow that need no database."""

from datetime import timedelta
from types import SimpleNamespace

import pytest
from django.utils import timezone

from orders.handlers.base import Outcome, Result
from orders.handlers.declarations import Proof
from orders.models import ExternalMovement, Operation, Order
from orders.payments.effects import balance
from orders.payments.movements import MOVEMENTS
from orders.payments.outcomes import absences, late_outcomes
from orders.payments.restore import lost_requests
from orders.payments.sync import external_movements


@pytest.mark.parametrize(("captured", "is_match"), [(1999, False), (2000, True), (2001, False)])
def test_a_capture_succeeds_only_for_its_exact_amount(captured, is_match):
    capture = Operation(type="capture", amount=2000)

    assert MOVEMENTS["capture"].may_have_captured(capture, captured) is is_match


@pytest.mark.parametrize(("captured", "is_adopted"), [(1499, False), (1500, True)])
def test_a_corrected_capture_must_cover_our_finished_and_pending_refunds(captured, is_adopted):
    order = Order(
        amount_captured=3500,
        amount_refunded=1200,
        amount_refunded_externally=200,
        amount_refund_pending=500,
    )

    assert balance.can_sync_captured(order, captured) is is_adopted


@pytest.mark.parametrize(
    "returned", ["amount_refunded", "amount_refund_pending", "amount_disputed"]
)
def test_an_external_refund_overlaps_money_that_is_already_returned(monkeypatch, returned):
    no_operations = SimpleNamespace(filter=lambda **_: Operation.objects.none())
    monkeypatch.setattr(Order, "operations", no_operations)
    order = Order(currency="usd", amount_captured=3500, **{returned: 1000})

    def overlaps(amount):
        refund = ExternalMovement(kind="refund", status="succeeded", amount=amount, currency="usd")
        return external_movements._overlaps(order, refund)

    assert (overlaps(2500), overlaps(2501)) == (False, True)


@pytest.mark.parametrize(
    ("error_code", "is_contradicted"),
    [("not_sent", True), (late_outcomes.SETTLED_MANUALLY, True), ("refund_failed", False)],
)
def test_a_late_success_contradicts_a_refund_unless_the_provider_failed_it(
    error_code, is_contradicted
):
    refund = Operation(type="refund", status="failed", reference="re_1", error_code=error_code)
    success = Outcome(result=Result.SUCCEEDED, reference="re_1")

    assert late_outcomes._contradicts(refund, success) is is_contradicted


@pytest.mark.parametrize("error_code", [lost_requests.KEY_TAKEN, lost_requests.KEY_TAKEN_ELSEWHERE])
def test_an_empty_look_up_does_not_release_a_key_that_another_request_used(error_code):
    charge = Operation(type="charge", error_code=error_code)

    outcome = lost_requests.held_for_another(charge, lost_requests.ABSENT)

    assert (outcome.result, outcome.code) == (Result.UNKNOWN, lost_requests.KEY_TAKEN_ELSEWHERE)


class TestAnEmptyLookUp:
    def inconclusive_reason(self, operation_type, *, our_age, providers_age):
        sent_at = timezone.now()
        operation = Operation(type=operation_type, handler="stripe", provider_sent_at=sent_at)
        return absences._inconclusive_reason(
            sent_at + timedelta(seconds=providers_age),
            operation,
            handler=SimpleNamespace(proof=Proof()),
            age=timedelta(seconds=our_age),
        )

    @pytest.mark.parametrize(("our_age", "providers_age"), [(3600, 59), (59, 3600)])
    def test_proves_nothing_until_both_clocks_have_waited(self, our_age, providers_age):
        assert (
            self.inconclusive_reason("refund", our_age=our_age, providers_age=providers_age)
            == "not_seen_yet"
        )

    @pytest.mark.parametrize("operation_type", ["charge", "payout"])
    def test_proves_nothing_in_another_account(self, monkeypatch, operation_type):
        monkeypatch.setattr(absences, "account_mismatch_code", lambda *_: "other_account")

        assert (
            self.inconclusive_reason(operation_type, our_age=60, providers_age=60)
            == "other_account"
        )

"""When staff may mark an operation with an unknown outcome as failed."""

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.handlers.base import PROVIDER, Outcome, Result
from orders.models import Operation
from orders.reconciliation.possible_verdicts import FAILED, verdict_error
from orders.reconciliation.resolve_operation import _is_unconfirmed_release


@pytest.mark.parametrize(
    ("age", "outcome", "error"),
    [
        (0, {}, "may still arrive"),
        (3600, {"waiting_for": PROVIDER}, "has accepted this request"),
        (3600, {"reference": "re_1"}, "is not final"),
    ],
)
def test_a_refund_that_can_still_succeed_cannot_be_marked_failed(age, outcome, error):
    submitted_at = timezone.now() - timedelta(seconds=age)
    refund = Operation(type="refund", handler="stripe", submitted_at=submitted_at)

    assert error in verdict_error(refund, FAILED, Outcome(result=Result.UNKNOWN, **outcome)).detail


@pytest.mark.parametrize(
    ("fields", "needs_confirmation"),
    [
        ({}, False),
        ({"may_complete_late": True}, True),
        ({"action_expires_at": timezone.now()}, True),
        ({"mismatch_amount": 3400, "mismatch_status": "captured"}, True),
    ],
)
def test_releasing_a_charge_needs_confirmation_if_it_may_have_money(fields, needs_confirmation):
    charge, unknown = Operation(type="charge", **fields), Outcome(result=Result.UNKNOWN)

    assert _is_unconfirmed_release(charge, FAILED, unknown) is needs_confirmation

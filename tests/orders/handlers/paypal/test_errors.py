"""Classification of PayPal's error responses."""

from __future__ import annotations

import pytest

from orders.handlers.paypal import errors
from tests.orders.handlers.error_classes import (
    DECLINED,
    MAY_COMPLETE_LATE,
    MISCONFIGURED,
    NOT_SENT,
    UNKNOWN,
    class_of,
)


def error_of(status, issue):
    """Classify PayPal's error, or a proxy's page if there is no `issue`."""
    body = {"name": "ERROR", "details": [{"issue": issue}]} if issue else None
    return errors.from_response(status, body)


@pytest.mark.parametrize(
    ("status", "issue", "expected"),
    [
        (400, "INVALID_PARAMETER_VALUE", DECLINED),
        (422, "INSTRUMENT_DECLINED", DECLINED),
        (422, "ORDER_NOT_APPROVED", DECLINED),
        (422, "PAYER_ACTION_REQUIRED", DECLINED),
        (403, "PERMISSION_DENIED", MISCONFIGURED),
        (422, "PAYEE_ACCOUNT_RESTRICTED", MISCONFIGURED),
        (401, "AUTHENTICATION_FAILURE", NOT_SENT),  # a retry gets a new access token
        (429, "RATE_LIMIT_REACHED", NOT_SENT),
        (409, "PREVIOUS_REQUEST_IN_PROGRESS", UNKNOWN),
        (422, "ORDER_ALREADY_CAPTURED", UNKNOWN),
        (201, None, UNKNOWN),
        (422, None, UNKNOWN),
        (503, None, UNKNOWN),
        (500, None, MAY_COMPLETE_LATE),
        (500, "INTERNAL_SERVER_ERROR", MAY_COMPLETE_LATE),
        (503, "SERVICE_UNAVAILABLE", MAY_COMPLETE_LATE),
    ],
)
def test_classifies(status, issue, expected):
    assert class_of(error_of(status, issue).outcome) == expected


@pytest.mark.parametrize(
    ("status", "issue"),
    [
        (422, "ORDER_ALREADY_CAPTURED"),
        (422, "PREVIOUSLY_VOIDED"),
        (422, "CAPTURE_FULLY_REFUNDED"),
        (429, "RATE_LIMIT_REACHED"),
    ],
)
def test_an_error_that_can_hide_an_earlier_success_needs_a_look_at_the_order(status, issue):
    assert error_of(status, issue).needs_check


def test_a_failed_read_is_classified_by_its_purpose():
    assert class_of(errors.not_sent(error_of(500, "INTERNAL_SERVER_ERROR"))) == NOT_SENT
    assert class_of(errors.unknown(error_of(404, "INVALID_RESOURCE_ID"))) == UNKNOWN

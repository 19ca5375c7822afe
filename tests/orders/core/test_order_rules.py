"""Refund, capture and shipping rules for an order of 53.00 USD."""

import pytest

from orders.core.rules import order_rules as rules
from orders.core.rules.request_rules import order_closure
from tests.orders.core.unsaved import AUTHORISED, an_order, result_of

EXCEEDS, NOT_ALLOWED = "refund_exceeds_captured", "invalid_transition"
CHANGED, IN_PROGRESS = "amount_changed", "operation_in_progress"


@pytest.mark.parametrize(
    ("fields", "refundable"),
    [
        ({}, 5300),
        ({"amount_captured": 3000}, 3000),
        ({"amount_refunded": 1000, "amount_refund_pending": 200}, 4100),
        ({"amount_refunded_offline": 300}, 5000),
        ({"amount_disputed": 1000, "dispute_allows_refund": True}, 4300),
    ],
)
def test_a_refund_cannot_exceed_the_refundable_amount(fields, refundable):
    order = an_order(**fields)

    results = [
        result_of(rules.amount_to_refund, order, n)
        for n in (None, 1, refundable, refundable + 1, 0)
    ]

    assert results == [refundable, 1, refundable, EXCEEDS, EXCEEDS]


@pytest.mark.parametrize(
    ("fields", "code"),
    [
        (AUTHORISED, NOT_ALLOWED),
        ({"amount_disputed": 1}, EXCEEDS),
        ({"amount_refund_pending": 5300}, EXCEEDS),
        ({"currency": "isk"}, "invalid_request"),
    ],
)
def test_one_minor_unit_cannot_be_refunded(fields, code):
    assert result_of(rules.amount_to_refund, an_order(**fields), 1) == code


@pytest.mark.parametrize(
    ("pending", "expected", "expected_pending", "code"),
    [
        (0, 1000, None, None),
        (0, 0, None, CHANGED),
        (0, 1001, None, CHANGED),
        (200, None, None, None),
        (200, 1000, None, IN_PROGRESS),
        (200, 0, None, IN_PROGRESS),
        (200, 1000, 200, None),
        (200, 1000, 0, CHANGED),
    ],
)
def test_a_guarded_refund_needs_the_current_amounts(pending, expected, expected_pending, code):
    order = an_order(amount_refunded=1000, amount_refund_pending=pending)
    rule = rules.check_expected_refunded

    assert result_of(rule, order, expected, expected_pending=expected_pending) == code


@pytest.mark.parametrize(
    ("rule", "field"),
    [
        (rules.check_expected_disputed, "amount_disputed"),
        (rules.check_expected_refunded_offline, "amount_refunded_offline"),
    ],
)
def test_an_expected_amount_must_be_exact(rule, field):
    order = an_order(**{field: 500})

    assert [result_of(rule, order, n) for n in (0, 500, 501)] == [CHANGED, None, CHANGED]


def test_a_capture_stays_within_an_authorisation():
    def capture(amount, **fields):
        return result_of(
            rules.amount_to_capture_or_void,
            an_order(**fields),
            None,
            action="capture",
            amount=amount,
        )

    assert capture(None, **AUTHORISED) == (5300, [])
    assert capture(0, **AUTHORISED) == capture(5301, **AUTHORISED) == "invalid_request"
    assert capture(None) == NOT_ALLOWED


@pytest.mark.parametrize(
    ("fields", "closures"),
    [
        (AUTHORISED, [None, None]),
        ({"amount_refund_pending": 5300}, [None, None]),
        ({"status": "shipped"}, ["shipped", None]),
        ({"status": "cancelled"}, ["cancelled"] * 2),
        ({"amount_refunded": 5000, "amount_refunded_offline": 300}, ["refunded"] * 2),
        ({"amount_disputed": 100}, ["disputed"] * 2),
    ],
)
def test_requests_close_when_they_no_longer_apply(fields, closures):
    assert [order_closure(an_order(**fields), kind) for kind in ("cancel", "return")] == closures

"""Pure decisions: tokens, errors, orders and disputes."""

from __future__ import annotations

import pytest

from orders.handlers.shop_pay import labels, tokens
from orders.handlers.shop_pay.client import throttle_delay
from orders.handlers.shop_pay.errors import ShopifyError, outcome_of_errors, outcome_of_status
from orders.handlers.shop_pay.payments import dispute_status
from orders.handlers.shop_pay.records import Order
from tests.orders.handlers.error_classes import (
    DECLINED,
    MAY_COMPLETE_LATE,
    MISCONFIGURED,
    NOT_SENT,
    UNKNOWN,
    class_of,
)


def token(amount="35.00", session='"abc"', method='"pm"'):
    total = f'{{"amount": {amount}, "currencyCode": "USD"}}'
    request = f'{{"total": {total}, "presentmentCurrency": "USD", "paymentMethod": {method}}}'
    return f'{{"token": {session}, "sourceIdentifier": "cart", "paymentRequest": {request}}}'


@pytest.mark.parametrize(
    "text",
    [
        "",
        "[]",
        "1",
        "{}",
        "[" * 8000,
        token(session="1"),
        token(session='"a b"'),
        token(method="null"),
    ],
    ids=range(8),
)
def test_a_malformed_token_is_invalid_and_still_has_an_identity(text):
    with pytest.raises(tokens.InvalidToken):
        tokens.parse(text)
    assert tokens.identity(text) == text


@pytest.mark.parametrize(
    ("amount", "matches"),
    [
        ("35", True),
        ("35.0", True),
        ('"35.00"', True),
        ("35.001", False),
        ("3.5e1", False),
        ("35.000000000000004", False),
        ("NaN", False),
        ("true", False),
        ("{}", False),
    ],
)
def test_a_total_is_compared_exactly(amount, matches):
    assert tokens.parse(token(amount)).is_for(3500, "usd") is matches


def test_a_session_has_one_identity():
    spellings = ('"abc"', '"ABC"', r'"\u0061bc"')

    assert {tokens.identity(token(session=session)) for session in spellings} == {"abc"}


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (401, MISCONFIGURED),
        (403, MISCONFIGURED),
        (429, NOT_SENT),
        (408, UNKNOWN),
        (409, UNKNOWN),
        (500, MAY_COMPLETE_LATE),
        (503, MAY_COMPLETE_LATE),
    ],
)
def test_classifies_an_http_error(status, expected):
    assert class_of(outcome_of_status(status)) == expected


@pytest.mark.parametrize("status", [429, 500])
def test_a_failed_read_is_classified_by_its_purpose(status):
    error = ShopifyError(outcome_of_status(status))

    assert (class_of(error.not_sent), class_of(error.unknown)) == (NOT_SENT, UNKNOWN)


@pytest.mark.parametrize(
    ("codes", "path", "data", "expected"),
    [
        (["THROTTLED"], [], {}, NOT_SENT),
        (["THROTTLED"], [], {"root": {"id": 1}}, UNKNOWN),
        (["THROTTLED", "INTERNAL_SERVER_ERROR"], [], {}, MAY_COMPLETE_LATE),
        (["ACCESS_DENIED"], ["root"], {"root": None}, MISCONFIGURED),
        (["ACCESS_DENIED"], ["root", "refund"], {"root": None}, UNKNOWN),
        (["INTERNAL_SERVER_ERROR"], [], {}, MAY_COMPLETE_LATE),
        ([None], [], {}, UNKNOWN),
    ],
)
def test_only_an_error_before_execution_proves_no_effect(codes, path, data, expected):
    errors = [{"path": path, "extensions": {"code": code}} for code in codes]

    assert class_of(outcome_of_errors(errors, data)) == expected


def test_invalid_variables_are_declined():
    errors = [{"extensions": {"problems": [{"explanation": "Expected value to not be null"}]}}]

    assert class_of(outcome_of_errors(errors, {})) == DECLINED


@pytest.mark.parametrize(("available", "delay"), [(900, 0), (200, 2), (-5000, 10), (None, 0)])
def test_paging_waits_for_the_rate_limit(available, delay):
    bucket = {"currentlyAvailable": available, "restoreRate": 100.0}

    assert throttle_delay({"requestedQueryCost": 400, "throttleStatus": bucket}) == delay


@pytest.mark.parametrize(
    ("transactions", "status"),
    [
        (["SALE SUCCESS"], "captured"),
        (["SALE UNKNOWN"], "other"),
        (["SALE FAILURE"], "other"),
        (["AUTHORIZATION SUCCESS", "CAPTURE ERROR"], "authorized"),
        (["AUTHORIZATION SUCCESS", "VOID PENDING"], "authorized"),
        (["AUTHORIZATION SUCCESS", "VOID SUCCESS"], "voided"),
        (["AUTHORIZATION SUCCESS", "VOID SUCCESS", "AUTHORIZATION SUCCESS"], "authorized"),
        (["AUTHORIZATION SUCCESS", "VOID SUCCESS", "SALE SUCCESS manual"], "voided"),
        (["AUTHORIZATION SUCCESS", "CAPTURE SUCCESS", "VOID SUCCESS"], "captured"),
    ],
)
def test_an_orders_status_follows_its_transactions(transactions, status):
    nodes = [
        {
            **dict(zip(("kind", "status", "gateway"), f"{text} card".split(), strict=False)),
            "id": f"t{index}",
            "parentTransaction": {"id": "t0"} if index else None,
            "amountSet": {"presentmentMoney": {"amount": "35.0", "currencyCode": "USD"}},
            "errorCode": None,
            "multiCapturable": False,
        }
        for index, text in enumerate(transactions)
    ]
    node = {
        "id": "1",
        "name": "#1001",
        "sourceIdentifier": None,
        "createdAt": "2026-01-01T00:00:00Z",
        "displayFinancialStatus": "PAID",
        "metafields": {"nodes": []},
        "transactions": nodes,
    }

    assert Order.parse(node).status == status


@pytest.mark.parametrize(
    ("name", "metafield", "operation"),
    [
        ("op_a-0f", "", "op_a"),
        ("#op_a", "[]", "op_a"),
        ("ENop_a-0f-US", "", "op_a"),
        ("shop_1001", "", None),
        ("#1001", '{"sarvex_operation": "op_b"}', None),
        ("op_a", '{"sarvex_operation": "op_b"}', "op_a"),
    ],
)
def test_only_the_name_says_which_operation_made_an_order(name, metafield, operation):
    assert labels.read_order(name, metafield).get("sarvex_operation") == operation


@pytest.mark.parametrize(
    ("kind", "status", "expected"),
    [
        ("CHARGEBACK", "UNDER_REVIEW", "open"),
        ("CHARGEBACK", "ACCEPTED", "lost"),
        ("CHARGEBACK", "PREVENTED", "lost"),
        ("INQUIRY", "NEEDS_RESPONSE", "inquiry"),
        ("INQUIRY", "CHARGE_REFUNDED", "won"),
        ("INQUIRY", "LOST", "won"),
    ],
)
def test_only_a_chargeback_takes_money(kind, status, expected):
    assert dispute_status(kind, status) == expected

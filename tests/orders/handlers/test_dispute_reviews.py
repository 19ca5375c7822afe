"""Each provider's statuses for a dispute that needs no response from the merchant."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest

from orders.handlers.braintree import transactions
from orders.handlers.paypal.disputes import to_reversal
from orders.handlers.stripe import payments
from tests.orders.handlers.adyen.test_payment_state import SALE, event, state


@pytest.mark.parametrize("prefix", ["", "warning_", "appeal_"])
@pytest.mark.parametrize("status", ["needs_response", "under_review"])
def test_stripe(prefix, status):
    dispute = {"id": "dp_1", "amount": 100, "currency": "usd", "status": prefix + status}

    assert payments._dispute(dispute).is_under_review == (status == "under_review")


@pytest.mark.parametrize(
    ("status", "is_under_review"),
    [
        ("OPEN", False),
        ("WAITING_FOR_SELLER_RESPONSE", False),
        ("WAITING_FOR_BUYER_RESPONSE", True),
        ("UNDER_REVIEW", True),
    ],
)
def test_paypal(status, is_under_review):
    amount = {"currency_code": "USD", "value": "1.00"}
    dispute = {"dispute_id": "PP-1", "status": status, "dispute_amount": amount}

    assert to_reversal(dispute).is_under_review == is_under_review


@pytest.mark.parametrize("status", ["OPEN", "DISPUTED", "UNDER_REVIEW"])
def test_braintree(status):
    node = {
        "legacyId": "d1",
        "type": "CHARGEBACK",
        "status": status,
        "amountDisputed": {"value": "1.00", "currencyCode": "USD"},
        "processorResponse": None,
        "responseDeadline": None,
    }

    assert transactions._dispute(node).is_under_review == (status != "OPEN")


@pytest.mark.parametrize(
    ("codes", "is_under_review"),
    [
        (["CHARGEBACK"], False),
        (["CHARGEBACK", "INFORMATION_SUPPLIED"], True),
        (["NOTIFICATION_OF_CHARGEBACK", "INFORMATION_SUPPLIED", "CHARGEBACK"], True),
        (["REQUEST_FOR_INFORMATION", "INFORMATION_SUPPLIED"], True),
        (["REQUEST_FOR_INFORMATION", "INFORMATION_SUPPLIED", "CHARGEBACK"], False),
        (["CHARGEBACK", "INFORMATION_SUPPLIED", "PREARBITRATION_OPEN"], False),
        (["CHARGEBACK", "INFORMATION_SUPPLIED", "CHARGEBACK_REVERSED"], False),
    ],
)
def test_adyen(codes, is_under_review):
    events = [
        replace(event(code, "D"), at=SALE.at + timedelta(days=day))
        for day, code in enumerate(codes)
    ]

    [dispute] = state([SALE, *events]).reversals

    assert dispute.is_under_review == is_under_review

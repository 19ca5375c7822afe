"""Comparing an order with a store's copy."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from orders.stores.compare import find_discrepancies, unrecorded_refunds
from orders.stores.quotes import Quote
from orders.stores.records import OrderSnapshot, Refund, StoredOrder, StoredStatus

A, B, BY_HAND = (Refund(reference=name, amount=500) for name in ("op_a", "op_b", ""))
LARGE = Refund(reference="op_c", amount=2000)
AUTHORISED = {"is_paid": False, "kept": 0}
VOIDED = {**AUTHORISED, "is_cancelled": True}
REFUNDED = {"kept": 0, "refunded": 3000}
CANCELLED, DELETED = {"status": StoredStatus.CANCELLED}, {"status": StoredStatus.DELETED}
TAXED = {"quote": Quote(currency="usd", lines=()), "tax_amount": 300}


def an_order(**changes):
    defaults = {"order_id": "o", "currency": "usd", "total": 3000, "kept": 3000, "line_items": []}
    return OrderSnapshot(**defaults | changes, created_at=datetime(2026, 1, 1, tzinfo=UTC))


def a_copy(**changes):
    defaults = {"status": StoredStatus.OPEN, "is_paid": True, "currency": "usd", "total": 3000}
    return StoredOrder(**defaults | changes, id="1", number="1", order_id="o")


@pytest.mark.parametrize(
    ("order", "copy", "fragment"),
    [
        ({}, {}, ""),
        ({}, {"total": 3240}, "total is 32.40 USD, but the payment is 30.00 USD"),
        ({}, {"currency": "eur"}, "total is 30.00 EUR"),
        ({}, {"total": None}, "cannot be read"),
        ({}, {"currency": "btc"}, "cannot be read"),
        ({"kept": 3100}, {}, "the payment is 31.00 USD"),
        ({}, {"refunds": (A,)}, "5.00 USD as refunded, but it should be 0.00 USD"),
        ({}, {"is_paid": False}, "not marked the order as paid"),
        ({}, CANCELLED, "has not been refunded"),
        ({}, {"status": StoredStatus.REFUNDED}, "still charged"),
        ({}, DELETED, "trash"),
        (AUTHORISED, {"is_paid": False}, ""),
        (AUTHORISED, {}, "has not been captured"),
        (AUTHORISED, CANCELLED, "has not been voided"),
        (VOIDED, {"status": StoredStatus.SHIPPED}, "voided, but the order is shipped"),
        (VOIDED, CANCELLED, ""),
        (REFUNDED, DELETED, ""),
        (TAXED, {"tax": 300}, ""),
        (TAXED, {"tax": 299}, "tax is 2.99 USD, but the buyer was charged 3.00 USD"),
        (TAXED, {}, ""),  # the connector reports no tax
        (TAXED, {"tax": 299, "is_tax_exact": False}, ""),
        (TAXED, {"tax": 282, "is_tax_exact": False}, "tax is 2.82 USD"),
        ({"tax_amount": 300}, {"tax": 0}, ""),  # the merchant's tax may be a fee in the store
        (TAXED | VOIDED, CANCELLED | {"tax": 0, "problems": ("Uncounted.",)}, ""),
        ({}, {"problems": ("Uncounted.",)}, "Uncounted."),
    ],
)
def test_differences(order, copy, fragment):
    sentences = find_discrepancies(an_order(**order), a_copy(**copy))

    assert [fragment in sentence for sentence in sentences] == ([True] if fragment else [])


@pytest.mark.parametrize(
    ("refunds", "recorded", "expected"),
    [
        ((A, B), (), [A, B]),
        ((A, B), (B,), [A]),
        ((A,), (BY_HAND,), []),
        ((A, B), (BY_HAND,), [B]),
        ((A, LARGE), (BY_HAND,), [LARGE]),
        ((A, LARGE), (LARGE, Refund(reference="", amount=100)), [replace(A, amount=400)]),
        ((A, B, LARGE), (Refund(reference="", amount=1000),), [LARGE]),
        ((LARGE,), (BY_HAND,), [replace(LARGE, amount=1500)]),
        ((LARGE, A), (BY_HAND, replace(LARGE, amount=1500)), [A]),
        ((B,), (A,), []),  # the bank returned the first, and it was sent again
    ],
)
def test_unrecorded_refunds(refunds, recorded, expected):
    order = an_order(refunds=refunds, refunded=sum(refund.amount for refund in refunds))

    assert unrecorded_refunds(order, a_copy(refunds=recorded)) == expected

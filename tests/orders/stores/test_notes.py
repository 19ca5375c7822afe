"""The note for a store's staff who refund or cancel an order only there."""

import pytest

from orders.stores.notes import note_for
from orders.stores.records import StoredStatus
from tests.orders.stores.test_compare import (
    AUTHORISED,
    BY_HAND,
    CANCELLED,
    DELETED,
    LARGE,
    REFUNDED,
    VOIDED,
    A,
    a_copy,
    an_order,
)

PART_REFUNDED = {"kept": 2500, "refunded": 500}


@pytest.mark.parametrize(
    ("order", "copy", "advice"),
    [
        ({}, {}, None),
        ({}, {"refunds": (BY_HAND,)}, "refund 5.00 USD"),
        ({}, {"refunds": (A,)}, None),  # Sarvex's own, which the bank returned
        ({}, {"refunds": (BY_HAND, LARGE)}, "refund 5.00 USD"),
        ({}, {"refunds": (BY_HAND,) * 6, "status": StoredStatus.REFUNDED}, "refund 30.00 USD"),
        ({}, DELETED | {"refunds": (BY_HAND,)}, None),
        (PART_REFUNDED, {"refunds": (BY_HAND,)}, None),
        (PART_REFUNDED, CANCELLED | {"refunds": (A,)}, "refund 25.00 USD"),
        (REFUNDED, CANCELLED, None),
        (AUTHORISED, CANCELLED, "void the order"),
        (AUTHORISED, {"refunds": (BY_HAND,)}, "capture 5.00 USD less"),
        (VOIDED, CANCELLED, None),
        ({"total": 0, "kept": 0}, CANCELLED, None),
    ],
)
def test_note_for(order, copy, advice):
    note = note_for(an_order(**order), a_copy(**copy))

    assert advice in note.text if advice else note is None

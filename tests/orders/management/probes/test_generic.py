"""The probes that every provider shares."""

from __future__ import annotations

import pytest

from tests.orders.management.probes.probing import Reversal

pytestmark = pytest.mark.slow

REVERSALS = [
    Reversal("replay", "POST /v1/payment_intents ", without_header="Idempotency-Key"),
    Reversal("read_payment", "GET /v1/payment_intents/", response=("sarvex_operation", "other")),
]


@pytest.mark.parametrize("reversal", REVERSALS, ids=str)
def test_notices_a_reversed_assumption(acme, reversal):
    reversal.assert_noticed(acme)

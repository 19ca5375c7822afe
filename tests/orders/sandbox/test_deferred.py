"""`error_then_complete`: a stored 500 for a request that is executed later."""

from __future__ import annotations

import pytest

from tests.orders.sandbox.server import (
    error_of,
)


@pytest.mark.parametrize(
    ("action", "event_type"),
    [
        ("charge", "payment_intent.succeeded"),
        ("capture", "payment_intent.succeeded"),
        ("cancel", "payment_intent.canceled"),
        ("refund", "charge.refunded"),
    ],
)
def test_executes_once_and_keeps_the_500(stripe_account, control, action, event_type):
    path, params = {
        "charge": ("payment_intents", stripe_account.params()),
        "refund": ("refunds", {"payment_intent": stripe_account.pay().id}),
    }.get(action, (f"payment_intents/{stripe_account.hold().id}/{action}", {}))
    control.fault("error_then_complete", times=None)
    before = stripe_account.event_types()

    for _ in range(2):
        error_of(500, stripe_account.post, path, idempotency_key="late", **params)
    assert stripe_account.event_types() == before

    control.clear_faults()
    assert len(control.complete_deferred(stripe_account.key)) == 1
    event = control.events(stripe_account.key)[-1]
    assert (event["type"], event["request"]["idempotency_key"]) == (event_type, "late")
    error_of(500, stripe_account.post, path, idempotency_key="late", **params)
    assert control.complete_deferred(stripe_account.key) == []


def test_can_end_in_a_decline(stripe_account, control):
    control.fault("error_then_complete")
    error_of(500, stripe_account.pay, payment_method="pm_card_chargeDeclined")

    assert control.complete_deferred(stripe_account.key)[0]["error"]["code"] == "card_declined"

"""The handler reads Stripe's published example objects, which are independent of the sandbox."""

from __future__ import annotations

import json
from datetime import UTC, datetime

import pytest

from orders.handlers.base import Result
from orders.handlers.stripe.documents import charge_outcome, refund_outcome
from orders.sandbox.stripe.signatures import signature


@pytest.fixture
def examples(schemas):
    return schemas.examples


@pytest.fixture
def serve(traffic, stripe):
    """Make the sandbox respond to a path with a given object or list."""

    def serve(path, body):
        if isinstance(body, list):
            body = {"object": "list", "data": body, "has_more": False, "url": path}
        stripe.fault(
            "error_before",
            account=traffic.key,
            path=path,
            status=200,
            body=json.dumps(body),
            times=None,
        )

    return serve


@pytest.fixture
def paid_intent(examples):
    """Return the example intent, which is unpaid, as paid by the example charge."""
    changes = {"status": "succeeded", "amount_received": 1099, "latest_charge": examples["charge"]}
    return {**examples["payment_intent"], **changes}


def test_payment_intent_and_charge(examples, paid_intent):
    paid = charge_outcome(paid_intent)

    assert charge_outcome(examples["payment_intent"]).result != Result.SUCCEEDED
    assert (paid.result, paid.captured_amount, paid.currency) == (Result.SUCCEEDED, 1099, "usd")
    assert (paid.payment_method["brand"], paid.payment_method["last4"]) == ("visa", "4242")


def test_refund_and_dispute(traffic, serve, examples, paid_intent):
    serve("/v1/payment_intents/*", paid_intent)
    serve("/v1/refunds", [examples["refund"]])
    serve("/v1/disputes", [examples["dispute"]])

    refund, dispute = traffic.handler().read_payment(paid_intent["id"]).reversals

    assert refund_outcome(examples["refund"]).result == Result.SUCCEEDED
    assert (refund.amount, refund.status) == (100, "succeeded")
    assert (dispute.amount, dispute.status, dispute.allows_refund) == (1000, "inquiry", True)


def test_balance_transaction_and_payout(traffic, serve, examples):
    serve("/v1/balance_transactions", [examples["balance_transaction"]])
    serve("/v1/payouts/*", examples["payout"])
    handler = traffic.handler()

    [entry] = handler.balance_transactions(datetime(2009, 1, 1, tzinfo=UTC), datetime.now(UTC))

    assert (entry.kind, entry.gross, entry.fee, entry.net) == ("charge", 100, 0, 100)
    assert list(handler.paid_out_with(examples["payout"]["id"])) == [entry.reference]


def test_unrelated_event(traffic, examples):
    body, now = json.dumps(examples["event"]).encode(), datetime.now(UTC)
    headers = {"Stripe-Signature": signature(body, "whsec_test", int(now.timestamp()))}

    event = traffic.handler().read_event(body, headers, now=now)

    assert (event.type, event.payment, event.outcome) == ("plan.created", "", None)

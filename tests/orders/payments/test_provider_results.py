"""What a provider's result proves, and how long its idempotency key is trusted."""

from datetime import timedelta
from types import SimpleNamespace

import pytest
from django.utils import timezone

from orders.handlers.base import Outcome, Result, Reversal
from orders.handlers.braintree.outcomes import refund_outcome
from orders.payments.settle import settle
from orders.payments.submit import _is_key_retained
from tests.shop import new_key


@pytest.mark.parametrize(
    ("currency", "captured", "status"),
    [("usd", 3500, "succeeded"), ("eur", 3500, "indeterminate"), ("usd", 3499, "indeterminate")],
)
def test_a_charge_succeeds_only_in_full_and_in_its_currency(acme, currency, captured, status):
    operation = acme.complete(acme.checkout(), new_key(), "pm_sandbox_in_use").json()
    money = {"amount": 3500, "currency": currency, "captured_amount": captured}
    outcome = Outcome(result=Result.SUCCEEDED, reference=new_key("pi"), **money)

    settle(operation["id"], outcome, actor="system:tests", now=timezone.now())

    assert acme.operations()[0]["status"] == status


@pytest.mark.parametrize(("hours", "is_retained"), [(22.9, True), (23, False), (24.5, False)])
def test_a_key_is_not_trusted_in_its_last_hour(hours, is_retained):
    request = SimpleNamespace(
        spans=[SimpleNamespace(begin=timezone.now() - timedelta(hours=hours))]
    )
    handler = SimpleNamespace(clock=timezone, key_window=timedelta(hours=24))

    assert _is_key_retained(request, handler) is is_retained


@pytest.mark.parametrize(
    ("status", "result"),
    [("succeeded", Result.SUCCEEDED), ("failed", Result.DECLINED), ("pending", Result.UNKNOWN)],
)
def test_a_braintree_refund_is_unknown_until_it_is_final(status, result):
    refund = Reversal(kind="refund", reference="r1", amount=2000, currency="usd", status=status)

    assert refund_outcome(refund).result is result

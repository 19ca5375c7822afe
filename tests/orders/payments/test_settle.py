"""Settling checks a provider's result against the operation."""

import pytest
from django.utils import timezone

from orders.handlers.base import Outcome, Result
from orders.payments.settle import settle
from tests.support.shops.shop import new_key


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

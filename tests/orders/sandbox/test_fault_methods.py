"""Test payment methods that inject faults without the control API."""

from __future__ import annotations

import time

import pytest
import stripe

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import StripeAccount
from tests.support.providers.client_timeout import client_timeout

# (payment method, HTTP status or None for no response, charges created)
FAULT_METHODS = [
    ("pm_sandbox_timeout", None, 1),
    ("pm_sandbox_drop_before", None, 0),
    ("pm_sandbox_drop_after", None, 1),
    ("pm_sandbox_error_before", 500, 0),
    ("pm_sandbox_error_after", 500, 1),
    ("pm_sandbox_empty", 200, 1),
    ("pm_sandbox_html_502", 502, 1),
    ("pm_sandbox_in_use", 409, 0),
    ("pm_sandbox_rate_limited", 429, 0),
]


class TestUnknownOutcome:
    @pytest.mark.parametrize(("method", "status", "expected_charges"), FAULT_METHODS)
    def test_is_resolved_by_listing_payments(
        self,
        stripe_account: StripeAccount,
        control: SandboxControl,
        method: str,
        status: int | None,
        expected_charges: int,
    ) -> None:
        with (
            client_timeout(control, stripe_account.key),
            pytest.raises(stripe.StripeError) as caught,
        ):
            stripe_account.pay(key="k", payment_method=method, metadata={"sarvex_operation": "op"})

        assert caught.value.http_status == status
        intents = stripe_account.intents()
        assert [intent.status for intent in intents] == ["succeeded"] * expected_charges
        assert control.summary(stripe_account.key).charges == expected_charges

    @pytest.mark.parametrize(
        "method",
        ["pm_sandbox_timeout", "pm_sandbox_drop_after", "pm_sandbox_empty", "pm_sandbox_html_502"],
    )
    def test_is_resolved_by_a_retry_with_the_same_key(
        self, stripe_account: StripeAccount, control: SandboxControl, method: str
    ) -> None:
        with client_timeout(control, stripe_account.key), pytest.raises(stripe.StripeError):
            stripe_account.pay(key="k", payment_method=method)

        assert stripe_account.pay(key="k", payment_method=method).status == "succeeded"
        assert control.summary(stripe_account.key).charges == 1

    def test_payment_can_be_refunded(self, stripe_account: StripeAccount) -> None:
        with pytest.raises(stripe.APIConnectionError):
            stripe_account.pay(payment_method="pm_sandbox_drop_after")
        [paid] = stripe_account.intents()
        assert stripe_account.refund(paid).status == "succeeded"


class TestSlowPayment:
    @pytest.mark.parametrize(
        ("method", "seconds"), [("pm_sandbox_slow_150ms", 0.15), ("pm_sandbox_slow_1s", 1.0)]
    )
    def test_is_delayed_by_the_named_duration(
        self, stripe_account: StripeAccount, method: str, seconds: float
    ) -> None:
        started = time.monotonic()
        assert stripe_account.pay(payment_method=method).status == "succeeded"
        assert time.monotonic() - started >= seconds


class TestWrongAmount:
    def test_charges_a_different_amount(self, stripe_account: StripeAccount) -> None:
        assert (
            stripe_account.pay(payment_method="pm_sandbox_wrong_amount", amount=3500).amount == 3600
        )


class TestUnknownFault:
    def test_is_rejected_as_a_missing_payment_method(self, stripe_account: StripeAccount) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.pay(payment_method="pm_sandbox_explode")
        assert caught.value.code == "resource_missing"

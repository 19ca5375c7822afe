"""Payment method details, read from Stripe's charge responses without extra requests."""

from __future__ import annotations

import time
from typing import Any

import pytest
import requests
from django.test import override_settings

from orders.handlers.base import Result
from orders.sandbox.client import SandboxControl
from tests.orders.handlers.calls import HandlerCall, paid
from tests.orders.handlers.providers import Provider
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow


def card(brand: str, last4: str, wallet: str | None = None) -> dict[str, Any]:
    return {"type": "card", "brand": brand, "last4": last4, "wallet": wallet}


class TestACharge:
    @pytest.mark.parametrize(
        ("token", "method"),
        [
            ("pm_card_mastercard", card("mastercard", "4444")),
            ("pm_sandbox_apple_pay", card("visa", "4242", "apple_pay")),
            ("pm_card_chargeDeclinedInsufficientFunds", card("visa", "9995")),
            ("pm_card_authenticationRequired", card("visa", "3184")),
        ],
    )
    def test_reports_the_card_without_an_extra_request(
        self, stripe_provider: Provider, stripe: SandboxControl, token: str, method: dict[str, Any]
    ) -> None:
        charge = HandlerCall(stripe_provider, "charge")

        assert charge.send(token=token).payment_method == method

        assert len(stripe.requests(account=stripe_provider.shop.account)) == 1
        assert charge.look_up().payment_method == method

    def test_authorisation_reports_its_capture_deadline(self, stripe_provider: Provider) -> None:
        method = HandlerCall(stripe_provider, "charge").send(capture=False).payment_method

        assert method["capture_before"] > time.time()

    def test_look_up_by_id_reports_the_card_after_a_lost_response(
        self, stripe_provider: Provider
    ) -> None:
        charge = HandlerCall(stripe_provider, "charge")
        with stripe_provider.failing("dropped_after"):
            charge.send()
        reference = charge.look_up().reference

        assert charge.look_up(reference).payment_method == card("visa", "4242")

    def test_stores_no_other_card_details(self, stripe_provider: Provider) -> None:
        outcome = HandlerCall(stripe_provider, "charge").send(token="pm_card_chargeDeclined")

        assert outcome.result is Result.DECLINED
        assert "4242" not in str(outcome.response) + outcome.message
        assert "payment_method" not in outcome.response


class TestAPayment:
    def test_has_a_dashboard_url(self, stripe_provider: Provider) -> None:
        payment = paid(stripe_provider)
        page = requests.get(stripe_provider.handler.provider_url(payment), timeout=TEST_TIMEOUT)

        assert page.status_code == 200
        assert payment in page.text
        with override_settings(STRIPE_API_BASE=None):
            url = stripe_provider.handler.provider_url(payment)
        assert url == f"https://dashboard.stripe.com/test/payments/{payment}"

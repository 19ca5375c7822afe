"""What a charge was paid with, as Stripe tells it in the answers that are asked for anyway."""

from __future__ import annotations

import time
from typing import Any

import pytest
import requests
from django.test import override_settings

from orders.handlers.base import Result
from orders.sandbox.client import SandboxControl
from tests.orders.handlers.acts import Act, paid
from tests.orders.handlers.providers import Provider
from tests.patience import PATIENCE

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
    def test_tells_the_card_in_the_one_answer_that_it_gets(
        self, till: Provider, stripe: SandboxControl, token: str, method: dict[str, Any]
    ) -> None:
        charge = Act(till, "charge")

        assert charge.send(token=token).payment_method == method

        assert len(stripe.requests(account=till.shop.account)) == 1
        assert charge.look_up().payment_method == method

    def test_that_only_authorises_tells_until_when_it_can_be_captured(self, till: Provider) -> None:
        method = Act(till, "charge").send(capture=False).payment_method

        assert method["capture_before"] > time.time()

    def test_whose_answer_was_lost_tells_it_by_id_as_well(self, till: Provider) -> None:
        charge = Act(till, "charge")
        with till.failing("dropped_after"):
            charge.send()
        reference = charge.look_up().reference

        assert charge.look_up(reference).payment_method == card("visa", "4242")

    def test_keeps_nothing_else_of_the_card(self, till: Provider) -> None:
        outcome = Act(till, "charge").send(token="pm_card_chargeDeclined")

        assert outcome.result is Result.DECLINED
        assert "4242" not in str(outcome.response) + outcome.message
        assert "payment_method" not in outcome.response


class TestAPayment:
    def test_has_a_page_at_the_provider(self, till: Provider) -> None:
        payment = paid(till)
        page = requests.get(till.handler.provider_url(payment), timeout=PATIENCE)

        assert page.status_code == 200
        assert payment in page.text
        with override_settings(STRIPE_API_BASE=None):
            url = till.handler.provider_url(payment)
        assert url == f"https://dashboard.stripe.com/test/payments/{payment}"

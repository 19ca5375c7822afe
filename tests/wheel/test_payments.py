"""On the installed wheel, each payment method buys once under fifty simultaneous retries."""

from __future__ import annotations

import json
import time
from functools import partial

import pytest

from orders.sandbox.client import SandboxControl
from sarvex.home import read_env
from tests.support.database.threads import at_once
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key


class Purchase:
    def __init__(self, stack):
        demo = json.loads((stack.home / "demo.json").read_text())
        self.shop = Shop("demo", demo["api_keys"], stack.url)
        self.account = demo["stripe_secret_key"]
        self.stripe = SandboxControl(read_env(stack.home / "sandbox.env")["STRIPE_API_BASE"])

    def start(self, payment, **basket):
        self.checkout = self.shop.checkout(**basket)
        payment = {"handler": "stripe", **payment}
        self.retry = partial(self.shop.complete, self.checkout, new_key(), payment=payment)

    def charges(self):
        metadata = {"sarvex_checkout": self.checkout}
        return self.stripe.summary(self.account, metadata=metadata).charges

    def assert_buys_once(self, retry):
        responses = at_once(*[retry] * 50)

        assert {(r.status, r.content) for r in responses} == {(200, responses[0].content)}
        assert len(self.shop.orders(checkout_session_id=self.checkout)) == self.charges() == 1


@pytest.fixture
def purchase(stack):
    return Purchase(stack)


def test_a_saved_card(purchase):
    customer, card = purchase.stripe.saved_card(purchase.account)
    purchase.start({"token": card}, provider_customers={"stripe": customer})

    purchase.assert_buys_once(purchase.retry)


def test_a_shared_payment_token(purchase):
    purchase.start({"token": purchase.stripe.shared_token(purchase.account, max_amount=3500)})

    purchase.assert_buys_once(purchase.retry)


@pytest.mark.parametrize("wallet", ["google_pay", "apple_pay"])
def test_a_wallet_token(purchase, wallet):
    token = purchase.stripe.wallet_token(purchase.account, wallet)
    purchase.start({"token": token, "method": wallet})

    purchase.assert_buys_once(purchase.retry)


def test_a_3d_secure_card(purchase, stack, browser):
    return_url = f"{stack.url}/healthz"
    purchase.start({"token": "pm_card_threeDSecure2Required", "return_url": return_url})
    responses = at_once(*[purchase.retry] * 50)
    assert {response.status for response in responses} == {202}
    [link] = {response.json()["next_action"]["url"] for response in responses}
    assert purchase.charges() == 0

    page = browser.new_page()
    page.goto(link)
    page.get_by_role("button", name="Complete authentication").click()
    page.wait_for_url(return_url)

    def retry_while_pending():
        # The webhook's look-up may still be running when the buyer returns.
        deadline = time.monotonic() + TEST_TIMEOUT
        while (response := purchase.retry()).status == 202 and time.monotonic() < deadline:
            time.sleep(0.1)
        return response

    purchase.assert_buys_once(retry_while_pending)

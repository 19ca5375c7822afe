"""A buyer authenticates an agent's payment with the bank, and comes back to the order."""

import pytest
from django.conf import settings

from orders.api.protocols.completion import OutcomeUnknown
from tests.protocol_calls import Caller
from tests.shop import new_key
from tests.stores import add_product


def test_a_buyer_authenticates_after_a_failed_attempt(acme, stripe, phone, monkeypatch):
    monkeypatch.setattr(settings, "SARVEX_URL", phone.url)
    add_product(acme)
    agent = Caller(acme)
    session = agent.create()

    for button, outcome in (
        ("Fail authentication", "Payment not completed"),
        ("Complete authentication", "Order confirmed"),
    ):
        with pytest.raises(OutcomeUnknown):
            agent.complete(session["id"], new_key(), "pm_card_threeDSecure2Required")
        phone.page.goto(session["url"])
        phone.examine()
        phone.page.get_by_role("link", name="Confirm 30.00 USD").click()
        phone.press(button)
        phone.page.get_by_role("heading", name=outcome).wait_for()
        assert phone.page.url == session["url"]

    phone.examine()
    [order] = acme.orders()
    phone.see(order["order_id"])
    bank = f"asked elsewhere: {stripe.base_url}/"
    phone.complaints[:] = [line for line in phone.complaints if not line.startswith(bank)]

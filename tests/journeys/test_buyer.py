"""A buyer authenticates an agent's payment with the bank, and comes back to the order."""

from django.conf import settings

from tests.protocols.acp import Acp
from tests.support.shops.stores import add_product


def test_a_buyer_authenticates_after_a_failed_attempt(acme, stripe, phone, monkeypatch):
    monkeypatch.setattr(settings, "SARVEX_URL", phone.url)
    add_product(acme)
    agent = Acp(acme)
    checkout = agent.open()

    for button, outcome in (
        ("Fail authentication", "Payment not completed"),
        ("Complete authentication", "Order confirmed"),
    ):
        session = agent.complete(checkout, "pm_card_threeDSecure2Required").json()
        phone.page.goto(session["continue_url"])
        phone.examine()
        phone.page.get_by_role("link", name="Confirm 30.00 USD").click()
        phone.press(button)
        phone.page.get_by_role("heading", name=outcome).wait_for()
        assert phone.page.url == session["continue_url"]

    phone.examine()
    [order] = acme.orders()
    phone.see(f"#{order['number']}")
    bank = f"external request: {stripe.base_url}/"
    phone.errors[:] = [line for line in phone.errors if not line.startswith(bank)]

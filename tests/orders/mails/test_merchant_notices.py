"""Managers are notified of new orders, held payments and invalid credentials."""

import pytest

from orders.api.protocols import caches
from orders.merchants.credentials import save_credentials
from orders.models import Mail, ProviderCredential
from tests.orders.handlers.adyen import support as adyen
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.mails.test_notices import add_email
from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product, open_cart
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow


def manager_of(shop):
    return add_email(member_of(shop, "manager"))


@pytest.mark.extended
def test_new_orders_are_optional(acme, mails):
    manager = manager_of(acme)
    acme.bought()
    run_set_merchant(acme.id, "--new-order-emails=on")
    order_id = acme.bought()

    [mail] = new_mails(acme, mails, manager)
    assert mail.startswith("[Test] New order #1002 for 35.00 USD")
    assert f"https://sarvex.example.com/orders/{order_id}" in mail


@pytest.mark.parametrize("is_unprovable", [True, False])
def test_a_held_payment_is_reported_once(mails, stripe, is_unprovable):
    shop = open_shop("acme", handlers=("adyen",))
    manager, checkout_id = manager_of(shop), adyen.unknown_charge(shop, "drop_before")
    assert new_mails(shop, mails, manager) == []

    adyen.look_up(shop, after=adyen.PAST_THE_WEBHOOK_DELAY)
    assert new_mails(shop, mails, manager) == []
    if is_unprovable:
        adyen.deliver(shop, "TECHNICAL_CANCEL")
    adyen.look_up(shop, after=3600 if is_unprovable else 5 * 3600)

    [mail] = new_mails(shop, mails, manager)
    assert "Payment of 35.00 USD needs your attention" in mail
    assert f"https://sarvex.example.com/orders/{checkout_id}" in mail

    adyen.look_up(shop, after=3600)
    assert new_mails(shop, mails, manager) == []


def test_a_payment_that_resolves_by_itself_is_not_reported(acme, mails, stripe):
    manager = manager_of(acme)
    fault = stripe.fault("drop_after", account=acme.account, method="POST", times=None)
    assert acme.complete(acme.checkout(), new_key()).status == 202
    stripe.clear_faults(fault)
    assert adyen.look_up(acme).status == "succeeded"

    assert new_mails(acme, mails, manager) == []


@pytest.mark.parametrize("protocol", ENTRY_POINTS)
def test_missing_credentials_are_reported_once_a_day(acme, mails, protocol):
    add_product(acme, stock=None)
    manager, agent = manager_of(acme), ENTRY_POINTS[protocol](acme)
    checkout = agent.open()
    new_mails(acme, mails)
    ProviderCredential.objects.filter(merchant=acme.id).update(sealed={})
    caches.clear_all()

    for _ in range(2):
        agent.complete(checkout)

    [mail] = new_mails(acme, mails, manager)
    assert mail.startswith("A purchase failed: check your Stripe setup")
    assert "https://sarvex.example.com/orders/setup" in mail


def test_a_tap_that_the_account_rejects_is_reported_with_its_remedy(mails, stripe):
    shop = stocked(open_shop("acme", handlers=("adyen",)))
    assistant, manager = Assistant.of(shop), manager_of(shop)
    assistant.grant("20")
    new_mails(shop, mails, manager)

    assistant.tab(assistant.cart(), saved=True).pay()

    [mail] = new_mails(shop, mails, manager)
    assert mail.startswith("One-tap approval is off: check your Adyen setup")
    assert all(text in mail for text in ("14_029", "SkipCvCForOneClick", "credentials again"))


def test_credentials_that_the_buyers_page_finds_rejected_are_reported(mails, stripe):
    shop = open_shop("acme", handlers=("braintree",))
    add_product(shop, stock=None)
    add_public_keys(shop)
    manager, cart = manager_of(shop), open_cart(shop)
    values = shop.provider().credentials() | {"private_key": "0" * 32}
    save_credentials(merchant_id=shop.id, handler="braintree", values=values)

    Tab(shop, cart).enter_address()

    [mail] = new_mails(shop, mails, manager)
    assert "Braintree rejected the merchant's API keys." in mail
    assert Mail.objects.filter(merchant=shop.id, kind="missing_credentials").count() == 1

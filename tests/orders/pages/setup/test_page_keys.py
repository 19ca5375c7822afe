"""Setup takes the public keys of the buyer's page together with the credentials."""

from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.merchants.credentials import schemas
from orders.models import AgentSettings, Merchant
from tests.orders.merchants.test_set_provider import row, run, shop_without_provider
from tests.orders.pages.setup.test_setup import SETUP, STRIPE
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of

pytestmark = pytest.mark.usefixtures("stripe")

TOKEN_ONLY_WARNING = "Only agents with a payment token can pay"
OFFLINE = ("--skip-key-check", "--yes")


def stored_key(merchant_id, handler="stripe"):
    return AgentSettings.of(merchant_id).payment.get(handler, {}).get("publishable_key")


@pytest.mark.extended
@pytest.mark.parametrize("handler", ["stripe", "adyen"])
def test_the_form_saves_the_key_only_in_the_mode_of_the_credentials(handler):
    shop = shop_without_provider()
    manager, path = member_of(shop, "manager"), f"{SETUP}/providers/{handler}"
    values = schemas()[handler].clean(shop.provider(handler).credentials())
    key = shop.provider(handler).act("public_keys")["publishable_key"]

    page = manager.do(path, **values, publishable_key=key.replace("test_", "live_"))
    assert "This is a live key" in page
    assert (row(shop, handler).sealed, stored_key(shop.id, handler)) == ({}, None)

    assert "Buyers cannot pay" not in manager.do(path, **values, publishable_key=key)
    assert (row(shop, handler).values(), stored_key(shop.id, handler)) == (values, key)
    assert key in manager.see(path)

    page = manager.do(path, **values, publishable_key="")
    assert "key is missing" in page
    assert TOKEN_ONLY_WARNING in page


def test_a_secret_in_the_keys_field_is_neither_saved_nor_shown(acme):
    page = member_of(acme, "manager").do(STRIPE, publishable_key=acme.account)

    assert "Never enter a secret key here" in page
    assert acme.account not in page
    assert stored_key(acme.id) is None


def test_a_leftover_test_key_is_reported_until_it_is_replaced(acme):
    manager, live = member_of(acme, "manager"), acme.account.replace("_test_", "_live_")
    run(acme, acme.provider("paypal").credentials(), handler="paypal")
    assert "Buyers cannot pay" not in run(acme, {"publishable_key": "pk_test_1"}, "--update")

    output = run(acme, {"secret_key": live}, *OFFLINE)

    page = manager.see(SETUP)
    assert "publishable key is a test key" in output
    assert "publishable key is a test key" in page
    assert TOKEN_ONLY_WARNING in page  # PayPal is still in test mode
    output = run(acme, {"publishable_key": "pk_test_2"}, "--update", *OFFLINE)
    assert "error: publishable_key: This is a test key" in output

    run(acme, {"publishable_key": "pk_live_1"}, "--update", *OFFLINE)
    assert "Buyers cannot pay" not in manager.see(SETUP)
    assert TOKEN_ONLY_WARNING not in manager.see(SETUP)


def test_switching_accounts_warns_of_the_old_accounts_key(acme, rival):
    run(acme, {"publishable_key": "pk_test_1"}, "--update")

    assert "Replace the publishable key" in run(acme, {"secret_key": rival.account}, "--yes")


def test_create_merchant_takes_the_key_or_creates_nothing():
    merchant_id = new_key("solo")
    command = ("create_merchant", merchant_id, "--name=Solo", "--currency=usd", "--skip-key-check")
    options = {"stripe_secret_key": "sk_test_solo", "stdout": StringIO()}

    with pytest.raises(CommandError, match="This is a live key"):
        call_command(*command, "--stripe-publishable-key=pk_live_1", **options)
    assert not Merchant.objects.filter(id=merchant_id).exists()

    call_command(*command, "--stripe-publishable-key=pk_test_1", **options)
    assert stored_key(merchant_id) == "pk_test_1"

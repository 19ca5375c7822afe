"""Credentials: their schema, the check at Braintree, and the hosts that they select."""

from __future__ import annotations

import pytest
from django.conf import settings
from django.core.exceptions import ValidationError

from orders.handlers.base import CredentialsRefused, KeyCheck
from orders.handlers.braintree.credentials import SCHEMA, merchant_accounts
from tests.orders.handlers.braintree.steps import handler_of, reconfigure

pytestmark = pytest.mark.slow

VALID = {
    "environment": "production",
    "merchant_id": "m1",
    "public_key": "pub",
    "private_key": "priv",
    "merchant_accounts": "USD=acme, eur = acme-eur",
}


def test_reads_the_merchant_accounts():
    assert merchant_accounts(SCHEMA.clean(VALID)) == {"usd": "acme", "eur": "acme-eur"}


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("environment", "live"),
        ("merchant_accounts", "acme"),
        ("merchant_accounts", "ABC=acme"),
        ("merchant_accounts", "USD=a,usd=b"),
        ("merchant_accounts", "USD=a,EUR=a"),
        ("private_key", "sécret"),
        ("search_delay_minutes", "30"),  # without api_request_key
    ],
)
def test_rejects(field, value):
    with pytest.raises(ValidationError) as error:
        SCHEMA.clean(VALID | {field: value})

    assert list(error.value.message_dict) == [field]


def test_the_check_verifies_keys_and_currencies(shop):
    assert handler_of(shop).check_key() == KeyCheck()

    reconfigure(shop, merchant_accounts="USD=shop_eur,GBP=missing")
    assert handler_of(shop).check_key() == KeyCheck(
        problems=(
            "The merchant account for USD charges in EUR.",
            "The merchant account for GBP does not exist.",
        ),
        blocks_payments=True,
    )

    reconfigure(shop, private_key="wrong")
    with pytest.raises(CredentialsRefused):
        handler_of(shop).check_key()


def test_production_keys_still_go_to_a_configured_simulator(shop):
    reconfigure(shop, environment="production", merchant_id="m1")

    handler = handler_of(shop)

    assert handler.uses_live_account()
    assert handler.address == settings.BRAINTREE_API_BASE
    assert handler.default_api_base() == "https://payments.braintree-api.com"
    url = "https://www.braintreegateway.com/merchants/m1/transactions/abc123"
    assert handler.provider_url("abc123") == url

"""Adyen's credentials and hosts. Nothing here calls a real host."""

from __future__ import annotations

import pytest
from django.core.exceptions import ValidationError

from orders.handlers.adyen.account import SCHEMA
from orders.handlers.base import CredentialsRefused
from tests.orders.handlers.adyen.support import change_credentials, handler_of

pytestmark = pytest.mark.slow

VALID = {"environment": "test", "merchant_account": "Acme", "api_key": "k", "hmac_key": "A" * 64}


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"hmac_key": "not hex"}, "hmac_key"),
        ({"environment": "live"}, "live_url_prefix"),
        ({"live_url_prefix": "evil.example/a-b"}, "live_url_prefix"),
        ({"merchant_account": "../Other"}, "merchant_account"),
        ({"time_zone": "CEST"}, "time_zone"),
        ({"webhook_username": "adyen"}, "webhook_password"),
    ],
)
def test_a_wrong_field_is_named(change, field):
    with pytest.raises(ValidationError) as error:
        SCHEMA.clean(VALID | change)

    assert list(error.value.message_dict) == [field]


def test_the_live_host_has_the_merchants_prefix(shop):
    assert not handler_of(shop).uses_live_account()
    change_credentials(shop, environment="live", live_url_prefix="1797a841-testshop")
    handler = handler_of(shop)

    assert handler.uses_live_account()
    assert handler.default_api_base() == (
        "https://1797a841-testshop-checkout-live.adyenpayments.com/checkout"
    )


@pytest.mark.parametrize("change", [{"api_key": "wrong"}, {"merchant_account": "Other"}])
def test_rejected_credentials_are_reported(shop, change):
    change_credentials(shop, **change)

    with pytest.raises(CredentialsRefused):
        handler_of(shop).check_key()


@pytest.mark.parametrize("key", ["", "wrong"])
def test_a_missing_or_wrong_report_key_is_a_warning(shop, key):
    assert handler_of(shop).check_key().problems == ()
    change_credentials(shop, report_api_key=key)
    check = handler_of(shop).check_key()

    assert "report_api_key" in check.problems[0]
    assert not check.blocks_payments


def test_an_outage_neither_passes_nor_blames_the_report_key(shop):
    shop.provider().fault("error_before", path="/reports/*")

    assert handler_of(shop).check_key().problems == (
        "The report API key could not be checked at Adyen.",
    )

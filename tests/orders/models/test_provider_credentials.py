"""Credential rows, and the Stripe columns that earlier releases use."""

import pytest
from django.db import connection

from orders.handlers.registry import configured_handlers, handler_for
from orders.merchants.credentials import save_credentials
from orders.models import Merchant, Operation, ProviderCredential
from orders.models.secrets import encrypt

pytestmark = pytest.mark.slow


def stored(shop):
    return ProviderCredential.objects.get(merchant=shop.id, handler="stripe")


def test_a_write_to_the_released_columns_reaches_the_row(acme):
    Merchant.objects.filter(id=acme.id).update(stripe_secret_key_sealed=encrypt("sk_test_next"))

    assert stored(acme).values() == {"secret_key": "sk_test_next", "webhook_secret": "whsec_test"}


def test_a_write_to_the_row_reaches_the_released_columns(acme):
    save_credentials(merchant_id=acme.id, handler="stripe", values={"secret_key": "sk_test_next"})

    merchant = Merchant.objects.get(id=acme.id)
    assert (merchant.stripe_secret_key, merchant.stripe_webhook_secret) == ("sk_test_next", "")
    assert "sk_test_next" not in str(stored(acme).sealed)


def test_a_webhook_secret_alone_configures_nothing(acme):
    assert configured_handlers(acme.id) == ["stripe"]

    Merchant.objects.filter(id=acme.id).update(stripe_secret_key_sealed="")

    assert configured_handlers(acme.id) == []


def test_operations_refer_to_the_row(acme):
    acme.order_action(acme.bought(), "refund")

    operations = Operation.objects.filter(merchant=acme.id)
    assert [operation.provider_credential for operation in operations] == [stored(acme)] * 2


def test_building_a_handler_keeps_no_database_connection(acme):
    merchant = Merchant.objects.get(id=acme.id)
    connection.close()

    handler = handler_for("stripe", merchant)

    assert handler.credentials
    assert connection.connection is None

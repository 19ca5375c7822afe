"""Credential rows, which hold the only copy of a provider's keys."""

from importlib import import_module

import pytest
from django.db import connection, transaction

from orders.handlers.registry import configured_handlers, handler_for
from orders.merchants.credentials import save_credentials
from orders.models import Merchant, Operation, ProviderCredential

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def stored(shop):
    return ProviderCredential.objects.get(merchant=shop.id, handler="stripe")


def copies(shop):
    """Return the columns that 0.6.0 still selects."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT stripe_secret_key_sealed, stripe_webhook_secret_sealed FROM orders_merchant"
            " WHERE id = %s",
            [shop.id],
        )
        return cursor.fetchone()


def test_the_upgrade_leaves_stripes_keys_only_in_the_row(acme):
    [operation] = import_module("orders.migrations.0244_stripe_keys_once").Migration.operations
    sealed = stored(acme).sealed

    with transaction.atomic(), connection.cursor() as cursor:
        for statement in operation.reverse_sql:
            cursor.execute(statement)
        assert copies(acme) == (sealed["secret_key"], sealed["webhook_secret"])
        cursor.execute(operation.sql)

    assert (stored(acme).sealed, copies(acme)) == (sealed, ("", ""))
    assert acme.bought()


def test_a_new_key_is_stored_once_and_encrypted(acme):
    save_credentials(merchant_id=acme.id, handler="stripe", values={"secret_key": "sk_test_next"})

    assert (stored(acme).values(), copies(acme)) == ({"secret_key": "sk_test_next"}, ("", ""))
    assert "sk_test_next" not in str(stored(acme).sealed)


def test_a_webhook_secret_alone_configures_nothing(acme):
    assert configured_handlers(acme.id) == ["stripe"]

    acme.set_stripe_key("")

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

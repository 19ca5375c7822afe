"""A migration must take its locks in the order of the running `deliver_webhooks` processes."""

from importlib import import_module


def test_endpoints_are_locked_before_deliveries():
    migration = import_module("orders.migrations.0121_platform_webhooks").Migration
    tables = list(dict.fromkeys(operation.model_name for operation in migration.operations))

    assert tables == ["webhookendpoint", "webhookdelivery"]

"""Let a charge drop its sealed cart when it ends or is erased."""

from importlib import import_module

from django.db import migrations

BEFORE = import_module("orders.migrations.0232_refund_message").AFTER
AFTER = BEFORE.replace("'browser']", "'browser', 'sealed_cart']")


class Migration(migrations.Migration):
    dependencies = [("orders", "0249_pause_skipped_providers")]

    operations = [migrations.RunSQL(AFTER, BEFORE)]

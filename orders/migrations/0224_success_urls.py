"""Add a checkout's success URL, and let an erasure shorten it in stored responses."""

from importlib import import_module

from django.db import migrations, models

BEFORE: str = import_module("orders.migrations.0152_erase_tracking_links").AFTER
AFTER = BEFORE.replace("'tracking_url'", "'tracking_url', 'success_url'")


class Migration(migrations.Migration):
    dependencies = [("orders", "0223_recovered_orders")]

    operations = [
        migrations.RunSQL(AFTER, BEFORE),
        migrations.AddField(
            "checkoutsession",
            "success_url",
            models.TextField(blank=True, db_default="", default=""),
        ),
    ]

"""Add a checkout's note, and let an erasure remove it from stored responses and events."""

from importlib import import_module

from django.db import migrations, models

BEFORE: str = import_module("orders.migrations.0224_success_urls").AFTER
AFTER = BEFORE.replace("'success_url'", "'success_url', 'note'")


class Migration(migrations.Migration):
    dependencies = [("orders", "0262_repeats_of_moved_carts")]

    operations = [
        migrations.RunSQL(AFTER, BEFORE),
        migrations.AddField(
            "checkoutsession", "note", models.TextField(blank=True, db_default="", default="")
        ),
    ]

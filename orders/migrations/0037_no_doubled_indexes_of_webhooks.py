"""Drop the unused LIKE indexes that Django adds to the webhook tables' keys.

This is a separate migration, because Django creates them at the end of the one that adds the table.
"""

from __future__ import annotations

from django.db import migrations

FOR_LIKE = [
    "orders_merchanteventstream_merchant_id_a859faef_like",
    "orders_webhookendpoint_id_754e357d_like",
    "orders_webhookdelivery_id_30fe63cc_like",
]


class Migration(migrations.Migration):
    """Three indexes."""

    atomic = False
    dependencies = [("orders", "0036_webhooks")]
    operations = [
        migrations.RunSQL(f"DROP INDEX CONCURRENTLY IF EXISTS {index}", migrations.RunSQL.noop)
        for index in FOR_LIKE
    ]

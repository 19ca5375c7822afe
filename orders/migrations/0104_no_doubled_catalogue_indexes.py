"""Drop the unused LIKE indexes that Django adds to the catalogue's keys."""

from __future__ import annotations

from django.db import migrations

FOR_LIKE = [
    "orders_discountcode_id_762d4e49_like",
    "orders_productimport_merchant_id_411ee004_like",
    "orders_shippingoption_id_18066d12_like",
    "orders_shippingoption_merchant_id_2e48ab94_like",
    "orders_taxrate_id_4f29360a_like",
]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0103_store_permissions")]
    operations = [
        migrations.RunSQL(f"DROP INDEX CONCURRENTLY IF EXISTS {index}", migrations.RunSQL.noop)
        for index in FOR_LIKE
    ]

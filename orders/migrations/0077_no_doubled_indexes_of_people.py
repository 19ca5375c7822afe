"""Drop the unused LIKE indexes that Django adds to text keys.

This is a separate migration, because Django creates them at the end of the one that adds the table.
"""

from __future__ import annotations

from django.db import migrations

FOR_LIKE = [
    "orders_anomalyrun_kind_e2fa5e91_like",
    "orders_comment_id_9503646a_like",
    "orders_intendedrepeat_second_id_d35d5018_like",
    "orders_mail_id_2d650850_like",
    "orders_nameword_word_aa33ea1e_like",
]


class Migration(migrations.Migration):
    """Five indexes."""

    atomic = False
    dependencies = [("orders", "0076_saved_views_and_shipments")]
    operations = [
        migrations.RunSQL(f"DROP INDEX CONCURRENTLY IF EXISTS {index}", migrations.RunSQL.noop)
        for index in FOR_LIKE
    ]

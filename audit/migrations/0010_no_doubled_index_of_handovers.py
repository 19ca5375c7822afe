"""Drop the unused LIKE index that Django adds to the primary key of `Handover`.

This is a separate migration because Django creates the index at the end of the previous one.
"""

from __future__ import annotations

from django.db import migrations


class Migration(migrations.Migration):
    """One index."""

    atomic = False
    dependencies = [("audit", "0009_handovers")]
    operations = [
        migrations.RunSQL(
            "DROP INDEX CONCURRENTLY IF EXISTS audit_handover_destination_826f89ec_like",
            migrations.RunSQL.noop,
        )
    ]

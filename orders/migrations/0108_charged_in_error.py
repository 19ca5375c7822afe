"""Record on a charge the payment that its provider made in error."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    """Constant defaults, so the table is not rewritten."""

    dependencies = [("orders", "0107_shipping_corrections")]
    operations = [
        migrations.AddField("operation", "mismatch_amount", models.BigIntegerField(null=True)),
        migrations.AddField(
            "operation",
            "mismatch_currency",
            models.CharField(blank=True, db_default="", default="", max_length=3),
        ),
        migrations.AddField(
            "operation",
            "mismatch_status",
            models.CharField(blank=True, db_default="", default="", max_length=10),
        ),
        migrations.AddField("operation", "mismatch_refunded", models.BigIntegerField(null=True)),
    ]

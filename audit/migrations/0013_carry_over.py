"""Read the seals of 0.1.0 again, and store the result of checking them."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    """One empty table. A worker fills it, because that means reading the whole audit log."""

    dependencies = [("audit", "0012_whoever_writes_may_seal")]
    operations = [
        migrations.CreateModel(
            name="LegacySeal",
            fields=[
                ("number", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
                ("first_id", models.BigIntegerField()),
                ("last_id", models.BigIntegerField()),
                ("line_count", models.PositiveIntegerField()),
                ("previous", models.CharField(max_length=64)),
                ("digest", models.CharField(max_length=64)),
                ("key_id", models.CharField(max_length=8)),
                ("sealed_at", models.DateTimeField()),
            ],
            options={"db_table": "audit_seal", "managed": False},
        ),
        migrations.CreateModel(
            name="CarryOver",
            fields=[
                ("number", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
                ("spans", models.JSONField()),
                ("key_id", models.CharField(max_length=8)),
                ("signature", models.CharField(max_length=64)),
            ],
        ),
    ]

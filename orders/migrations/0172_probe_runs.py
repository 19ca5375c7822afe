"""Store the latest run of `check_provider --probes`."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0171_returned_store_codes")]
    operations = [
        migrations.CreateModel(
            name="ProbeRun",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.CASCADE,
                        related_name="probe_runs",
                        to="orders.merchant",
                    ),
                ),
                ("handler", models.CharField(max_length=40)),
                ("account", models.CharField(max_length=64)),
                ("is_simulated", models.BooleanField()),
                ("amount", models.BigIntegerField()),
                ("currency", models.CharField(max_length=3)),
                ("started_at", models.DateTimeField()),
                ("version", models.IntegerField(default=0)),
                ("results", models.JSONField(default=list)),
                ("attempts", models.JSONField(default=dict)),
                ("notes", models.JSONField(default=dict)),
                ("transcript", models.JSONField(default=dict)),
                ("secret", models.CharField(max_length=32)),
                ("link_expires_at", models.DateTimeField(null=True)),
                ("prompt", models.JSONField(null=True)),
                ("reply", models.JSONField(null=True)),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "handler"),
                        name="one_probe_run_per_merchant_and_handler",
                    )
                ]
            },
        ),
    ]

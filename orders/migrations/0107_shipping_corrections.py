"""Shipping corrections, and the pasted text and warnings of a shipment batch."""

import django.db.models.deletion
import django.db.models.functions.datetime
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0106_early_webhook_attempts"),
    ]

    operations = [
        migrations.AddField(
            model_name="shipmentbatch",
            name="source",
            field=models.TextField(blank=True, db_default="", default=""),
        ),
        migrations.AddField(
            model_name="shipmentline",
            name="warning",
            field=models.TextField(blank=True, db_default="", default=""),
        ),
        migrations.CreateModel(
            name="ShippingCorrection",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("mutation_id", models.CharField(max_length=40)),
                ("previous", models.JSONField()),
                ("corrected", models.JSONField()),
                ("actor", models.CharField(max_length=255)),
                (
                    "created_at",
                    models.DateTimeField(db_default=django.db.models.functions.datetime.Now()),
                ),
                (
                    "order",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="shipping_corrections",
                        to="orders.order",
                    ),
                ),
            ],
            options={
                "indexes": [models.Index(fields=["order"], name="shipping_corrections_by_order")],
            },
        ),
    ]

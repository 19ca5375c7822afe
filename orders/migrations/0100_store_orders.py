"""Add each order's sync state."""

from __future__ import annotations

from django.db import migrations, models
from django.db.models.functions import Now


class Migration(migrations.Migration):
    dependencies = [("orders", "0099_stores")]
    operations = [
        migrations.CreateModel(
            name="StoreOrder",
            fields=[
                (
                    "order",
                    models.OneToOneField(
                        on_delete=models.PROTECT,
                        primary_key=True,
                        related_name="store_order",
                        serialize=False,
                        to="orders.order",
                    ),
                ),
                (
                    "state",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("synced", "Synced"),
                            ("differs", "Differs"),
                            ("missing", "Missing"),
                            ("rejected", "Rejected"),
                        ],
                        default="pending",
                        max_length=10,
                    ),
                ),
                ("detail", models.TextField(blank=True, default="")),
                ("stored_id", models.CharField(blank=True, default="", max_length=255)),
                ("stored_digest", models.CharField(blank=True, default="", max_length=32)),
                ("synced_sequence", models.PositiveIntegerField(default=0)),
                ("synced_at", models.DateTimeField(null=True)),
                ("may_exist_since", models.DateTimeField(null=True)),
                ("unconfirmed_write", models.CharField(blank=True, default="", max_length=300)),
                ("unconfirmed_until", models.DateTimeField(null=True)),
                ("due_at", models.DateTimeField(db_default=Now(), null=True)),
                ("wakeups", models.PositiveIntegerField(default=0)),
                ("lease_until", models.DateTimeField(null=True)),
                ("claims", models.PositiveIntegerField(default=0)),
                ("failures", models.PositiveIntegerField(default=0)),
                ("pending_since", models.DateTimeField(db_default=Now(), null=True)),
                ("created_at", models.DateTimeField(db_default=Now())),
                (
                    "store",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="orders",
                        to="orders.store",
                    ),
                ),
            ],
            options={
                "permissions": [("retry_store_order", "Can retry writing an order to its store")],
                "indexes": [
                    models.Index(
                        condition=models.Q(("due_at__isnull", False)),
                        fields=["store", "due_at"],
                        name="store_orders_due",
                    ),
                    models.Index(
                        condition=models.Q(("lease_until__isnull", False)),
                        fields=["store"],
                        name="store_orders_leased",
                    ),
                    models.Index(
                        condition=models.Q(("state", "synced"), _negated=True),
                        fields=["store", "state"],
                        name="store_orders_not_synced",
                    ),
                    models.Index(fields=["store", "created_at"], name="store_orders_by_time"),
                ],
                "constraints": [
                    models.CheckConstraint(
                        condition=models.Q(
                            models.Q(("state__in", ["pending", "rejected"]), _negated=True),
                            ("due_at__isnull", False),
                            _connector="OR",
                        ),
                        name="unwritten_store_orders_stay_due",
                    )
                ],
            },
        ),
    ]

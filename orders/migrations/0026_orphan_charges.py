"""Add orphan charges, and let staff view them."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps
from django.db.models.functions import Now

GROUPS = ("support", "finance", "auditor")


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permission here, because Django does so only after all migrations."""
    content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
        app_label="orders", model="orphancharge"
    )
    permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
        content_type=content_type,
        codename="view_orphancharge",
        defaults={"name": "Can view orphan charge"},
    )
    for group in apps.get_model("auth", "Group").objects.filter(name__in=GROUPS):
        group.permissions.add(permission)


class Migration(migrations.Migration):
    """One table."""

    dependencies = [("orders", "0025_provider_comparisons")]
    operations = [
        migrations.CreateModel(
            name="OrphanCharge",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("handler", models.CharField(max_length=40)),
                ("reference", models.CharField(max_length=255)),
                ("operation_name", models.CharField(max_length=64)),
                ("planned_order_id", models.CharField(blank=True, default="", max_length=64)),
                ("request_digits", models.CharField(blank=True, default="", max_length=64)),
                ("checkout_session_id", models.CharField(blank=True, default="", max_length=64)),
                ("amount", models.BigIntegerField()),
                ("currency", models.CharField(max_length=3)),
                ("made_at", models.DateTimeField()),
                ("found_at", models.DateTimeField(db_default=Now())),
                ("released_at", models.DateTimeField(null=True)),
                (
                    "merchant",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="orphan_charges",
                        to="orders.merchant",
                    ),
                ),
                (
                    "operation",
                    models.ForeignKey(
                        null=True,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="orphan_charges",
                        to="orders.operation",
                    ),
                ),
            ],
            options={
                "indexes": [
                    models.Index(
                        condition=models.Q(operation__isnull=True),
                        fields=["merchant", "found_at"],
                        name="orphan_charges_without_order",
                    )
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "handler", "reference"),
                        name="one_row_per_orphan_charge",
                    ),
                    models.CheckConstraint(
                        condition=models.Q(operation__isnull=True)
                        | models.Q(released_at__isnull=True),
                        name="released_orphan_charges_have_no_operation",
                    ),
                ],
            },
        ),
        migrations.RunPython(grant, migrations.RunPython.noop),
    ]

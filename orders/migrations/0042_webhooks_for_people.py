"""Let users disable webhook endpoints and inspect their deliveries.

The next migration validates existing endpoints without blocking writes.
"""

from __future__ import annotations

from django.contrib.postgres.operations import AddConstraintNotValid
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps
from django.db.models import Q

REASON_CHECK = "disabled_endpoints_say_why"
DISABLE = ("disable_webhookendpoint", "Can disable webhook endpoints, and enable them again")
# Each permission with its model and groups.
PERMISSIONS = [
    ("webhookendpoint", "view_webhookendpoint", ["support", "finance", "auditor"]),
    ("webhookdelivery", "view_webhookdelivery", ["support", "finance", "auditor"]),
    ("webhookendpoint", DISABLE[0], ["support", "finance"]),
]


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    for model, codename, groups in PERMISSIONS:
        content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
            app_label="orders", model=model
        )
        permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
            content_type=content_type,
            codename=codename,
            defaults={"name": f"Can {codename.replace('_', ' ')}"},
        )
        for group in apps.get_model("auth", "Group").objects.filter(name__in=groups):
            group.permissions.add(permission)


def revoke(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    codenames = [codename for _, codename, _ in PERMISSIONS]
    permissions = apps.get_model("auth", "Permission").objects.filter(
        content_type__app_label="orders", codename__in=codenames
    )
    for group in apps.get_model("auth", "Group").objects.all():
        group.permissions.remove(*permissions)


class Migration(migrations.Migration):
    dependencies = [("orders", "0041_parked_webhooks_apart")]
    operations = [
        migrations.AddField(
            model_name="webhookattempt",
            name="request_headers",
            field=models.JSONField(db_default={}, default=dict),
        ),
        migrations.AlterField(
            model_name="webhookendpoint",
            name="disabled_reason",
            field=models.CharField(
                blank=True,
                choices=[
                    ("gone", "Gone"),
                    ("failing", "Failing"),
                    ("merchant", "Merchant"),
                    ("staff", "Staff"),
                ],
                default="",
                max_length=10,
            ),
        ),
        migrations.RemoveConstraint(model_name="webhookendpoint", name=REASON_CHECK),
        AddConstraintNotValid(
            model_name="webhookendpoint",
            constraint=models.CheckConstraint(
                condition=Q(disabled_at__isnull=True, disabled_reason="")
                | Q(
                    disabled_at__isnull=False,
                    disabled_reason__in=["gone", "failing", "merchant", "staff"],
                ),
                name=REASON_CHECK,
            ),
        ),
        migrations.AlterModelOptions(
            name="webhookendpoint",
            options={"permissions": [DISABLE], "verbose_name": "webhook endpoint"},
        ),
        migrations.RunPython(grant, revoke),
    ]

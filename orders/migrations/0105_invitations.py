"""Invitations, password reset requests, and the emails that carry their links."""

from __future__ import annotations

import django.db.models.deletion
import django.db.models.functions.text
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

PERMISSIONS = (
    ("merchant", "add_merchant", "Can add merchant", ("support", "finance")),
    ("invitation", "add_invitation", "Can add invitation", ("finance",)),
)
# AlterField would also recreate the foreign key, which scans the table under a lock.
OPTIONAL_MERCHANT = """
-- squawk-ignore ban-drop-not-null
ALTER TABLE orders_mail ALTER COLUMN merchant_id DROP NOT NULL
"""
REQUIRED_MERCHANT = """
DELETE FROM orders_mail WHERE merchant_id IS NULL;
ALTER TABLE orders_mail ALTER COLUMN merchant_id SET NOT NULL
"""


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    for model, codename, name, groups in PERMISSIONS:
        content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
            app_label="orders", model=model
        )
        permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
            content_type=content_type, codename=codename, defaults={"name": name}
        )
        for group in apps.get_model("auth", "Group").objects.filter(name__in=groups):
            group.permissions.add(permission)


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0104_no_doubled_catalogue_indexes"),
    ]

    operations = [
        migrations.CreateModel(
            name="PasswordResetRequest",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("email_hash", models.CharField(max_length=64)),
                ("ip_address", models.CharField(blank=True, max_length=45)),
                ("created_at", models.DateTimeField()),
            ],
        ),
        migrations.AddField(
            model_name="mail",
            name="is_encrypted",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AlterField(
            model_name="mail",
            name="kind",
            field=models.CharField(
                choices=[
                    ("receipt", "Receipt"),
                    ("refund_requested", "Refund Requested"),
                    ("refund_decided", "Refund Decided"),
                    ("webhook_disabled", "Webhook Disabled"),
                    ("invitation", "Invitation"),
                    ("password_reset", "Password Reset"),
                ],
                max_length=20,
            ),
        ),
        migrations.RunSQL(
            OPTIONAL_MERCHANT,
            REQUIRED_MERCHANT,
            state_operations=[
                migrations.AlterField(
                    model_name="mail",
                    name="merchant",
                    field=models.ForeignKey(
                        db_index=False,
                        null=True,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="mails",
                        to="orders.merchant",
                    ),
                )
            ],
        ),
        migrations.CreateModel(
            name="Invitation",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("email", models.CharField(max_length=254)),
                (
                    "role",
                    models.CharField(
                        choices=[("viewer", "Viewer"), ("manager", "Manager")], max_length=10
                    ),
                ),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("accepted", "Accepted"),
                            ("revoked", "Revoked"),
                            ("replaced", "Replaced"),
                        ],
                        default="pending",
                        max_length=10,
                    ),
                ),
                ("token_hash", models.CharField(max_length=64)),
                ("invited_by", models.CharField(max_length=255)),
                ("mail_id", models.CharField(blank=True, default="", max_length=40)),
                ("created_at", models.DateTimeField()),
                ("expires_at", models.DateTimeField()),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="invitations",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "indexes": [
                    models.Index(fields=["merchant", "created_at"], name="invitations_by_merchant")
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=("token_hash",), name="one_invitation_per_token"
                    ),
                    models.UniqueConstraint(
                        models.F("merchant"),
                        django.db.models.functions.text.Lower("email"),
                        condition=models.Q(("status", "pending")),
                        name="one_pending_invitation_per_email",
                    ),
                    models.CheckConstraint(
                        condition=models.Q(("role__in", ["viewer", "manager"])),
                        name="invitation_role_is_known",
                    ),
                ],
            },
        ),
        migrations.RunPython(grant, migrations.RunPython.noop),
    ]

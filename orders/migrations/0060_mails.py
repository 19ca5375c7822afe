"""Add emails to buyers, staff and merchants' users."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps
from django.db.models import Q
from django.db.models.functions import Now

PERMISSIONS = {
    "view_mail": ("Can view mail", ("support", "finance", "auditor")),
    "send_receipt": ("Can send receipts to buyers", ("support", "finance")),
}
TRIGGER = """
CREATE FUNCTION mails_are_sent_once() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'mails_are_sent_once: % ended as %', OLD.id, OLD.status
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'mails_are_sent_once';
END $$;

CREATE TRIGGER mails_are_sent_once BEFORE UPDATE ON orders_mail FOR EACH ROW
    WHEN (OLD.ended_at IS NOT NULL AND NEW.status IN ('queued', 'sending'))
    EXECUTE FUNCTION mails_are_sent_once();
"""
DROP_TRIGGER = """
DROP TRIGGER mails_are_sent_once ON orders_mail;
DROP FUNCTION mails_are_sent_once();
"""


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
        app_label="orders", model="mail"
    )
    for codename, (name, groups) in PERMISSIONS.items():
        permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
            content_type=content_type, codename=codename, defaults={"name": name}
        )
        for group in apps.get_model("auth", "Group").objects.filter(name__in=groups):
            group.permissions.add(permission)


class Migration(migrations.Migration):
    """A trigger prevents an email from being sent twice."""

    dependencies = [("orders", "0055_what_was_paid_with")]
    operations = [
        migrations.CreateModel(
            name="Mail",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "kind",
                    models.CharField(
                        choices=[
                            ("receipt", "Receipt"),
                            ("refund_requested", "Refund Requested"),
                            ("refund_decided", "Refund Decided"),
                            ("webhook_disabled", "Webhook Disabled"),
                        ],
                        max_length=20,
                    ),
                ),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("queued", "Queued"),
                            ("sending", "Sending"),
                            ("sent", "Sent"),
                            ("refused", "Refused"),
                            ("unknown", "Unknown"),
                        ],
                        default="queued",
                        max_length=10,
                    ),
                ),
                ("recipient", models.CharField(max_length=254)),
                ("subject", models.CharField(max_length=200)),
                ("text", models.TextField()),
                ("html", models.TextField()),
                ("requested_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField(db_default=Now())),
                ("ended_at", models.DateTimeField(null=True)),
                ("error", models.CharField(blank=True, default="", max_length=500)),
                (
                    "checkout",
                    models.ForeignKey(
                        db_index=False,
                        null=True,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="mails",
                        to="orders.checkoutsession",
                    ),
                ),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="mails",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "permissions": [("send_receipt", "Can send receipts to buyers")],
                "indexes": [
                    models.Index(
                        condition=Q(("checkout__isnull", False)),
                        fields=["checkout", "created_at"],
                        name="mails_of_a_purchase",
                    ),
                    models.Index(fields=["created_at"], name="mails_by_time"),
                ],
                "constraints": [
                    models.CheckConstraint(
                        condition=Q(
                            Q(("ended_at__isnull", True), ("status__in", ["queued", "sending"])),
                            Q(
                                ("ended_at__isnull", False),
                                ("status__in", ["sent", "refused", "unknown"]),
                            ),
                            _connector="OR",
                        ),
                        name="ended_mails_say_when",
                    )
                ],
            },
        ),
        migrations.RunSQL(TRIGGER, DROP_TRIGGER),
        migrations.RunPython(grant, migrations.RunPython.noop),
    ]

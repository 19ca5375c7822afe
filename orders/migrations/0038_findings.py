"""Add findings, which track anomalies from detection until they end."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps
from django.db.models import Q
from django.db.models.functions import Now

PERMISSIONS = {
    "view_finding": ("Can view finding", ("support", "finance", "auditor")),
    "close_finding": ("Can close findings", ("finance",)),
}
TRIGGER = """
CREATE FUNCTION ended_findings_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'ended_findings_stand: finding % ended %', OLD.id, OLD.ended_at
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'ended_findings_stand';
END $$;

CREATE TRIGGER ended_findings_stand BEFORE UPDATE ON orders_finding
    FOR EACH ROW WHEN (OLD.ended_at IS NOT NULL) EXECUTE FUNCTION ended_findings_stand();
"""
DROP_TRIGGER = """
DROP TRIGGER ended_findings_stand ON orders_finding;
DROP FUNCTION ended_findings_stand();
"""


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
        app_label="orders", model="finding"
    )
    for codename, (name, groups) in PERMISSIONS.items():
        permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
            content_type=content_type, codename=codename, defaults={"name": name}
        )
        for group in apps.get_model("auth", "Group").objects.filter(name__in=groups):
            group.permissions.add(permission)


class Migration(migrations.Migration):
    """A trigger makes ended findings immutable."""

    dependencies = [("orders", "0037_no_doubled_indexes_of_webhooks")]
    operations = [
        migrations.CreateModel(
            name="Finding",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("kind", models.CharField(max_length=40)),
                ("subject", models.CharField(max_length=255)),
                ("detail", models.TextField()),
                ("evidence", models.JSONField(default=dict)),
                ("occurred_at", models.DateTimeField()),
                ("first_seen_at", models.DateTimeField(db_default=Now())),
                ("last_seen_at", models.DateTimeField(db_default=Now())),
                ("ended_at", models.DateTimeField(null=True)),
                (
                    "ended_as",
                    models.CharField(
                        blank=True,
                        choices=[
                            ("gone", "Gone"),
                            ("mended", "Mended"),
                            ("changed", "Changed"),
                            ("lapsed", "Lapsed"),
                        ],
                        default="",
                        max_length=10,
                    ),
                ),
                ("closed_at", models.DateTimeField(null=True)),
                ("closed_by", models.CharField(blank=True, default="", max_length=255)),
                ("closed_because", models.TextField(blank=True, default="")),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="findings",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "permissions": [("close_finding", "Can close findings")],
                "indexes": [
                    models.Index(
                        condition=Q(ended_at__isnull=False),
                        fields=["ended_at"],
                        name="ended_findings",
                    )
                ],
                "constraints": [
                    models.UniqueConstraint(
                        condition=Q(ended_at__isnull=True),
                        fields=("merchant", "kind", "subject"),
                        name="one_present_finding_per_subject",
                    ),
                    models.CheckConstraint(
                        condition=Q(ended_as="", ended_at__isnull=True)
                        | (Q(ended_at__isnull=False) & ~Q(ended_as="")),
                        name="ended_findings_say_why",
                    ),
                    models.CheckConstraint(
                        condition=Q(closed_at__isnull=True, closed_because="", closed_by="")
                        | (Q(closed_at__isnull=False) & ~Q(closed_by="") & ~Q(closed_because="")),
                        name="closed_findings_say_who_and_why",
                    ),
                ],
            },
        ),
        migrations.RunSQL(TRIGGER, DROP_TRIGGER),
        migrations.RunPython(grant, migrations.RunPython.noop),
    ]

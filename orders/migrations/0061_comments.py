"""Add comments on purchases, by staff and merchants' users."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps
from django.db.models import Q
from django.db.models.functions import Now

PERMISSIONS = {
    "view_comment": ("Can view comment", ("support", "finance", "auditor")),
    "add_comment": ("Can add comment", ("support", "finance")),
}


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
        app_label="orders", model="comment"
    )
    for codename, (name, groups) in PERMISSIONS.items():
        permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
            content_type=content_type, codename=codename, defaults={"name": name}
        )
        for group in apps.get_model("auth", "Group").objects.filter(name__in=groups):
            group.permissions.add(permission)


class Migration(migrations.Migration):
    dependencies = [("orders", "0056_balance_transactions")]
    operations = [
        migrations.CreateModel(
            name="Comment",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                ("is_by_staff", models.BooleanField()),
                ("author", models.CharField(max_length=255)),
                ("text", models.CharField(max_length=2000)),
                ("created_at", models.DateTimeField(db_default=Now())),
                ("follow_up_at", models.DateTimeField(null=True)),
                ("followed_up_at", models.DateTimeField(null=True)),
                ("followed_up_by", models.CharField(blank=True, default="", max_length=255)),
                (
                    "checkout",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="comments",
                        to="orders.checkoutsession",
                    ),
                ),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="comments",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "indexes": [
                    models.Index(fields=["checkout", "created_at"], name="comments_of_a_purchase"),
                    models.Index(
                        condition=Q(
                            ("follow_up_at__isnull", False), ("followed_up_at__isnull", True)
                        ),
                        fields=["is_by_staff", "follow_up_at"],
                        name="comments_to_follow_up",
                    ),
                ],
                "constraints": [
                    models.CheckConstraint(
                        condition=Q(("text", ""), _negated=True), name="comments_say_something"
                    ),
                    models.CheckConstraint(
                        condition=Q(
                            Q(("followed_up_at__isnull", True), ("followed_up_by", "")),
                            Q(
                                ("follow_up_at__isnull", False),
                                ("followed_up_at__isnull", False),
                                Q(("followed_up_by", ""), _negated=True),
                            ),
                            _connector="OR",
                        ),
                        name="follow_ups_say_by_whom_and_when",
                    ),
                ],
            },
        ),
        migrations.RunPython(grant, migrations.RunPython.noop),
    ]

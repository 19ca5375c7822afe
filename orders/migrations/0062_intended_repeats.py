"""Record intentional repeat purchases, and the time of each anomaly check."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps
from django.db.models import F, Q
from django.db.models.functions import Now

PERMISSIONS = {
    "view_intendedrepeat": ("Can view intended repeat", ("support", "finance", "auditor")),
    "add_intendedrepeat": ("Can add intended repeat", ("finance",)),
}


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
        app_label="orders", model="intendedrepeat"
    )
    for codename, (name, groups) in PERMISSIONS.items():
        permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
            content_type=content_type, codename=codename, defaults={"name": name}
        )
        for group in apps.get_model("auth", "Group").objects.filter(name__in=groups):
            group.permissions.add(permission)


class Migration(migrations.Migration):
    dependencies = [("orders", "0052_words_of_unpaid_checkouts")]
    operations = [
        migrations.CreateModel(
            name="AnomalyRun",
            fields=[
                ("kind", models.CharField(max_length=40, primary_key=True, serialize=False)),
                ("began_at", models.DateTimeField()),
            ],
        ),
        migrations.CreateModel(
            name="IntendedRepeat",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("confirmed_by", models.CharField(max_length=255)),
                ("confirmed_at", models.DateTimeField(db_default=Now())),
                ("reason", models.CharField(max_length=500)),
                (
                    "first",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="+",
                        to="orders.checkoutsession",
                    ),
                ),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="intended_repeats",
                        to="orders.merchant",
                    ),
                ),
                (
                    "second",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="+",
                        to="orders.checkoutsession",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("first", "second"), name="one_intended_repeat_per_pair"
                    ),
                    models.CheckConstraint(
                        condition=Q(first__lt=F("second")),
                        name="intended_repeats_are_written_in_one_way",
                    ),
                    models.CheckConstraint(
                        condition=~Q(confirmed_by="") & ~Q(reason=""),
                        name="intended_repeats_say_who_and_why",
                    ),
                ],
            },
        ),
        migrations.RunPython(grant, migrations.RunPython.noop),
    ]

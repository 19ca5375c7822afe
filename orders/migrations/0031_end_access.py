"""Let finance staff close the accounts of merchants' users."""

from __future__ import annotations

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permission here, because Django does so only after all migrations."""
    content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
        app_label="orders", model="member"
    )
    permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
        content_type=content_type,
        codename="end_access",
        defaults={"name": "Can end what people of merchants may do"},
    )
    apps.get_model("auth", "Group").objects.get(name="finance").permissions.add(permission)


def revoke(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    permissions = apps.get_model("auth", "Permission").objects.filter(
        content_type__app_label="orders", codename="end_access"
    )
    apps.get_model("auth", "Group").objects.get(name="finance").permissions.remove(*permissions)


class Migration(migrations.Migration):
    dependencies = [("orders", "0030_known_api_key_creators")]
    operations = [
        migrations.AlterModelOptions(
            name="member",
            options={"permissions": [("end_access", "Can end what people of merchants may do")]},
        ),
        migrations.RunPython(grant, revoke),
    ]

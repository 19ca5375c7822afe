"""Let all staff see stores, and let support and finance retry an order's sync."""

from __future__ import annotations

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

EVERYONE = ("support", "finance", "auditor")
PERMISSIONS = (
    ("store", "view_store", "Can view store", EVERYONE),
    ("storeorder", "view_storeorder", "Can view store order", EVERYONE),
    (
        "storeorder",
        "retry_store_order",
        "Can retry writing an order to its store",
        ("support", "finance"),
    ),
)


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
    dependencies = [("orders", "0102_catalogue")]
    operations = [migrations.RunPython(grant, migrations.RunPython.noop)]

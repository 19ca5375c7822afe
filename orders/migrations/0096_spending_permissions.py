"""Let support and finance staff stop spending. Auditors only read."""

from __future__ import annotations

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

GROUPS = ("support", "finance")
PERMISSIONS = (
    ("mandate", "stop_mandate", "Can suspend and revoke mandates"),
    ("card", "freeze_card", "Can freeze and close cards"),
)


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    for model, codename, name in PERMISSIONS:
        content_type, _ = apps.get_model("contenttypes", "ContentType").objects.get_or_create(
            app_label="orders", model=model
        )
        permission, _ = apps.get_model("auth", "Permission").objects.get_or_create(
            content_type=content_type, codename=codename, defaults={"name": name}
        )
        for group in apps.get_model("auth", "Group").objects.filter(name__in=GROUPS):
            group.permissions.add(permission)


class Migration(migrations.Migration):
    dependencies = [("orders", "0095_operation_subject_indexes")]
    operations = [migrations.RunPython(grant, migrations.RunPython.noop)]

"""Backfill the creators of existing API keys from the audit log."""

from __future__ import annotations

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps


def backfill(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Read the audit log once, without a lock, and update each key that it names."""
    keys = apps.get_model("orders", "ApiKey").objects.filter(created_by="")
    entries = apps.get_model("audit", "MutationAttempt").objects.filter(
        mutation_type="create_api_key"
    )
    for actor, facts in list(entries.values_list("actor", "handler_response")):
        keys.filter(prefix=facts["api_key"]).update(created_by=actor)


class Migration(migrations.Migration):
    """Each key is updated in its own transaction."""

    atomic = False
    dependencies = [("orders", "0029_api_key_creators"), ("audit", "0005_seals_stand")]
    operations = [migrations.RunPython(backfill, migrations.RunPython.noop)]

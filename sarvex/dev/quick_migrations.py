"""Run migrations several times faster, for a new demo and the upgrade tests."""

from __future__ import annotations

from contextlib import AbstractContextManager
from unittest.mock import patch

from django.db.migrations.state import ProjectState


def quick_migrations() -> AbstractContextManager[object]:
    """After each operation, render only the changed model again instead of all related ones.

    Django still renders every model for a data migration. The shortcut would miss the foreign keys
    to a primary key whose type changes, so the upgrade tests compare its schema with Django's.
    """

    def changed_model(
        state: ProjectState, app_label: str, model_name: str, delay: object = False
    ) -> set[tuple[str, str]]:
        state.is_delayed = True
        return {(app_label, model_name)}

    return patch.object(ProjectState, "_find_reload_model", changed_model)

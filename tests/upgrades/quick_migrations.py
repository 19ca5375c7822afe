"""Run the released migrations several times faster. Also runs in `driver.py`."""

from __future__ import annotations

from unittest.mock import patch

from django.db.migrations.state import ProjectState


def quick_migrations():
    """After each operation, render only the changed model again instead of all related ones.

    Django still renders every model for a data migration. The shortcut would miss the foreign keys
    to a primary key whose type changes, so the tests compare its schemas with the baseline's.
    """

    def changed_model(state, app_label, model_name, delay=False):
        state.is_delayed = True
        return {(app_label, model_name)}

    return patch.object(ProjectState, "_find_reload_model", changed_model)

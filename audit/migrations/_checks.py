"""A migration operation that replaces check constraints without blocking purchases."""

from __future__ import annotations

from typing import Any

from django.db import models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.operations.base import Operation, OperationCategory
from django.db.migrations.state import ProjectState


class AlterChecks(Operation):
    """Give a model's named checks new conditions. The migration must have `atomic = False`.

    One statement swaps them, so every write is checked. The next validates the existing rows, and
    blocks no writes. Both can run again after an interruption.
    """

    category = OperationCategory.ALTERATION

    def __init__(self, model_name: str, **conditions: Any) -> None:
        self.model_name, self.conditions = model_name, conditions

    def describe(self) -> str:
        return f"Alter {len(self.conditions)} checks of {self.model_name}"

    def state_forwards(self, app_label: str, state: ProjectState) -> None:
        # Operations read constraints from the state, so the models need no slow reload.
        options = state.models[app_label, self.model_name].options
        options["constraints"] = [
            models.CheckConstraint(condition=self.conditions[old.name], name=old.name)
            if old.name in self.conditions
            else old
            for old in options["constraints"]
        ]

    def database_forwards(
        self,
        app_label: str,
        schema_editor: BaseDatabaseSchemaEditor,
        from_state: ProjectState,
        to_state: ProjectState,
    ) -> None:
        model = to_state.apps.get_model(app_label, self.model_name)
        swaps = [
            f"DROP CONSTRAINT {check.name},"
            f" ADD {check.constraint_sql(model, schema_editor)} NOT VALID"
            for check in to_state.models[app_label, self.model_name].options["constraints"]
            if check.name in self.conditions
        ]
        validations = [f"VALIDATE CONSTRAINT {name}" for name in self.conditions]
        for actions in (swaps, validations):
            schema_editor.execute(f"ALTER TABLE {model._meta.db_table} {', '.join(actions)}", None)

    database_backwards = database_forwards

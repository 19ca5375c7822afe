"""Building blocks for the baseline migrations of all three apps."""

from __future__ import annotations

import pkgutil
import re
from importlib import import_module, resources

from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.operations.base import Operation, OperationCategory
from django.db.migrations.state import ProjectState


class CreateModels(Operation):
    """Create models that may refer to each other in any order, without indexes for LIKE.

    Django renders all related models again after each `CreateModel`. This renders them once.
    """

    category = OperationCategory.ADDITION

    def __init__(self, operations: list[migrations.CreateModel]) -> None:
        self.operations = operations

    def describe(self) -> str:
        return f"Create {len(self.operations)} models"

    def state_forwards(self, app_label: str, state: ProjectState) -> None:
        vars(state).pop("apps", None)  # a cached property
        for operation in self.operations:
            operation.state_forwards(app_label, state)

    def database_forwards(
        self,
        app_label: str,
        schema_editor: BaseDatabaseSchemaEditor,
        from_state: ProjectState,
        to_state: ProjectState,
    ) -> None:
        for operation in self.operations:
            operation.database_forwards(app_label, schema_editor, from_state, to_state)
        # Later operations need the indexes, which Django defers to the end of the migration.
        for statement in map(str, schema_editor.deferred_sql):
            if not re.match(r'CREATE INDEX "\w+_like"', statement):
                schema_editor.execute(statement, None)
        schema_editor.deferred_sql.clear()

    def database_backwards(
        self,
        app_label: str,
        schema_editor: BaseDatabaseSchemaEditor,
        from_state: ProjectState,
        to_state: ProjectState,
    ) -> None:
        for operation in reversed(self.operations):
            operation.database_backwards(app_label, schema_editor, from_state, to_state)


def auto_id() -> models.BigAutoField:
    return models.BigAutoField(
        auto_created=True, primary_key=True, serialize=False, verbose_name="ID"
    )


def read_sql(app_label: str, name: str) -> str:
    return (resources.files(f"{app_label}.migrations._baseline") / name).read_text("utf-8")


def create_functions(app_label: str, name: str) -> migrations.RunSQL:
    """Run a baseline's SQL file. The reverse drops the file's new functions and their triggers."""
    script = read_sql(app_label, name)
    functions = ", ".join(re.findall(r"CREATE FUNCTION (\w+)", script))
    return migrations.RunSQL([script], f"DROP FUNCTION {functions} CASCADE")


def migrations_through(app_label: str, last: str) -> list[tuple[str, str]]:
    """Return the app's migrations from 0001 through the number `last`."""
    modules = pkgutil.iter_modules(import_module(f"{app_label}.migrations").__path__)
    return sorted((app_label, name) for _, name, _ in modules if "0001" <= name[:4] <= last)

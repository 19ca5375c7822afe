"""Django's migration executor, adjusted for baselines and interrupted runs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from typing import Any

from django.core.management.commands import migrate
from django.db import connection, transaction
from django.db.migrations import Migration
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from sarvex.database.table_locks import LockingSchemaEditor


class Executor(MigrationExecutor):
    def migration_plan(self, targets: Any, clean_start: bool = False) -> Any:
        """Plan without the baselines if a target is one of the migrations that they replace.

        Django cannot migrate forwards to such a target. Backwards, it keeps both routes in its
        graph, and so does not unapply the migrations that follow a baseline.
        """
        loader = self.loader
        if any(name and (app, name) not in loader.graph for app, name in targets):
            loader.replace_migrations = False  # type: ignore[attr-defined]
            loader.build_graph()
            for key, baseline in loader.replacements.items():
                loader.graph.remove_replacement_node(key, baseline.replaces)
        return super().migration_plan(targets, clean_start)

    def apply_migration(
        self,
        state: ProjectState,
        migration: Migration,
        fake: bool = False,
        fake_initial: bool = False,
    ) -> ProjectState:
        """Commit an atomic migration together with its record.

        Django commits one that creates indexes or foreign keys before recording it. After an
        interruption between the two, every later run would fail on the existing tables.
        """
        with transaction.atomic(self.connection.alias) if migration.atomic else nullcontext():
            return super().apply_migration(state, migration, fake, fake_initial)


@contextmanager
def own_executor() -> Iterator[None]:
    """Make Django's `migrate` command use our executor and editor. It has no hook for this."""
    editor, connection.SchemaEditorClass = connection.SchemaEditorClass, LockingSchemaEditor
    vars(migrate)["MigrationExecutor"] = Executor
    try:
        yield
    finally:
        vars(migrate)["MigrationExecutor"] = MigrationExecutor
        connection.SchemaEditorClass = editor

"""Django's `migrate`, with short lock timeouts so that it does not block purchases."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.core.checks import Tags
from django.core.management.base import CommandError, CommandParser
from django.core.management.commands import migrate
from django.db import OperationalError, connections
from django.db.migrations.executor import MigrationExecutor
from django.db.models import Model
from django.db.models.signals import class_prepared
from django.dispatch import receiver
from django_fsm import FSMFieldMixin

from audit.retention import store_retention
from orders.payments.outcomes import untimed
from sarvex.database import privileges
from sarvex.database.stored_format import record_format
from sarvex.database.table_locks import is_lock_conflict
from sarvex.management.migration_executor import own_executor
from sarvex.management.owner import add_grant_option, check_app_role, connect_as_owner

# A migration that waits for a lock blocks later queries on that table. The timeout is just over the
# second that PostgreSQL needs to cancel a conflicting autovacuum.
LOCK_TIMEOUT = "SET lock_timeout = '1200ms'"
RETRY_TIMEOUT, RETRY_DELAY = (
    120.0,
    2.0,
)  # seconds: the retry limit for one migration, and the retry delay
SCHEMAS = """
SELECT current_schema(), array(
    SELECT nspname::text FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
    WHERE relname = 'idempotency_idempotencyrecord' AND relkind = 'r'
)
"""
UNTIMED_NOTICE = """
These operations have an unknown outcome and no provider timestamp. The worker settles those that
it finds at the provider, and releases the automatic ones once their absence is proven. For any
that stay unknown, check the provider's dashboard and settle them at /admin/orders/operation/.
"""


class Command(migrate.Command):
    """Applies migrations, and retries after a lock conflict.

    An atomic migration is retried as a whole, and any other from the statement that failed.
    """

    help = (
        "Apply database migrations, with short lock timeouts and retries so that Sarvex can keep"
        " serving. Also stores the audit retention and, with .env.owner or --grant-to, grants the"
        " app role its privileges."
    )

    # The checks of URLs and templates import every view, which takes as long as the baselines.
    requires_system_checks = (Tags.database, Tags.models, Tags.security, "settings")

    def __init__(self, *args: Any, grants: bool = True, **options: Any) -> None:
        """A restore turns `grants` off, to keep the services out until it has paused payments."""
        super().__init__(*args, **options)
        self.grants = grants

    def add_arguments(self, parser: CommandParser) -> None:
        super().add_arguments(parser)
        add_grant_option(parser)
        parser.add_argument(
            "--allow-other-schema",
            action="store_true",
            help="install into the search path's schema even if the public schema has Sarvex's"
            " tables",
        )

    def execute(self, *args: Any, **options: Any) -> str | None:
        # Before the system checks, which connect.
        default_role = connect_as_owner()
        if self.grants and not options.get("grant_to"):
            options["grant_to"] = default_role
        return super().execute(*args, **options)

    def handle(self, *args: Any, **options: Any) -> None:
        """Replace the timeouts for requests with those for migrations, then migrate."""
        if app_role := options.get("grant_to"):
            check_app_role(app_role)
        self.give_up_at = math.inf
        connection = connections[options["database"]]
        if not options["allow_other_schema"]:
            _check_schema(options["database"])
        with connection.cursor() as cursor:
            cursor.execute(LOCK_TIMEOUT)
            cursor.execute("SET statement_timeout = 0")
            # Django builds models between statements, which is slow on a busy machine.
            cursor.execute("SET idle_in_transaction_session_timeout = '5min'")
        is_dry_run = options["plan"] or options["check_unapplied"] or options["fake"]
        if not is_dry_run:
            record_format()  # first, so that it also covers an interrupted run
        migrate_all = super().handle
        with own_executor(), connection.execute_wrapper(self._execute):
            self._retry(lambda: migrate_all(*args, **options))
        if is_dry_run:
            return
        if app_role:
            with connection.cursor() as cursor:
                privileges.grant(cursor, app_role)
            if options["verbosity"]:
                self.stdout.write(f"Granted the privileges to {app_role}.")
        retention = settings.SARVEX_AUDIT_RETENTION
        if store_retention(retention) and options["verbosity"]:
            self.stdout.write(f"Audit retention set to {retention / timedelta(days=1):g} days.")
        if options["verbosity"]:
            executor = MigrationExecutor(connection)
            # The models only match a fully migrated database.
            if not executor.migration_plan(executor.loader.graph.leaf_nodes()):
                self._list_untimed_operations()

    def migration_progress_callback(
        self, action: str, migration: Any = None, fake: bool = False
    ) -> None:
        if action.endswith("apply_success"):
            self.give_up_at = math.inf
        super().migration_progress_callback(action, migration, fake)

    def _list_untimed_operations(self) -> None:
        operations = list(untimed.unresolved())
        if operations:
            self.stdout.write(UNTIMED_NOTICE)
        for operation, reason in operations:
            action = f"needs staff: {reason}" if reason else "automatic"
            self.stdout.write(
                f"  {operation.id} ({operation.merchant_id}, {operation.type}) {action}"
            )

    def _execute(
        self, execute: Any, sql: str, parameters: Any, many: bool, context: dict[str, Any]
    ) -> Any:
        connection = context["connection"]
        if connection.in_atomic_block:
            return execute(sql, parameters, many, context)
        if " CONCURRENTLY " not in sql:
            return self._retry(lambda: execute(sql, parameters, many, context))
        # A concurrent index build waits for older transactions, but blocks no queries.
        with connection.connection.cursor() as cursor:
            cursor.execute("SET lock_timeout = 0")
            try:
                return execute(sql, parameters, many, context)
            finally:
                cursor.execute(LOCK_TIMEOUT)

    def _retry(self, attempt: Callable[[], Any]) -> Any:
        while True:
            try:
                return attempt()
            except OperationalError as error:
                self.give_up_at = min(self.give_up_at, time.monotonic() + RETRY_TIMEOUT)
                if not is_lock_conflict(error) or time.monotonic() > self.give_up_at:
                    raise
            self.stdout.write("\n  a table is in use: trying again")
            self.stdout.flush()
            time.sleep(RETRY_DELAY)


def _check_schema(database: str) -> None:
    """Refuse to create objects outside `public` when the installation is there.

    Releases ignored a `search_path` in DATABASE_URL, so its schema can be empty or missing.
    """
    with connections[database].cursor() as cursor:
        cursor.execute(SCHEMAS)
        current, installed = cursor.fetchone()
    if "public" in installed and current not in installed:
        selected = f"the schema {current}" if current else "no existing schema"
        raise CommandError(
            f"Sarvex's tables are in the schema public, but search_path selects {selected}."
            " Nothing was changed. To upgrade this installation, remove search_path from"
            " DATABASE_URL (versions up to 0.2.0 ignored it) or from the role's settings. To"
            " create a second, empty installation, leave public out of search_path and pass"
            " --allow-other-schema."
        )


@receiver(class_prepared)
def _disconnect_historical_fields(sender: type[Model], **_: Any) -> None:
    """Stop a historical model's state fields from inspecting every later model.

    django-fsm leaves each field connected to `class_prepared`. Migrations build thousands of
    models, so these receivers pile up and can double the time.
    """
    if sender.__module__ == "__fake__":
        for field in sender._meta.local_fields:
            if isinstance(field, FSMFieldMixin):
                # The method is private: without it, migrations are only slower.
                class_prepared.disconnect(getattr(field, "_collect_transitions", None))

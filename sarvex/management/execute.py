"""Run a management command, for `sarvex` and `manage.py`."""

from __future__ import annotations

import os
import sys

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.core.management import execute_from_command_line
from django.db.migrations.exceptions import MigrationSchemaMissing
from django.db.utils import OperationalError, ProgrammingError
from psycopg.errors import InsufficientPrivilege

from sarvex.config.garbage_collection import raise_gc_threshold
from sarvex.installation import run_command


def execute(argv: list[str]) -> None:
    """Run the command. Invalid settings, no database or a missing privilege exit with one line."""
    raise_gc_threshold()
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
    try:
        # A command has one thread: a pool would only delay a connection error.
        settings.DATABASES["default"].get("OPTIONS", {}).pop("pool", None)
        execute_from_command_line(argv)
    except ImproperlyConfigured as error:
        sys.exit(f"settings: {error}")
    except OperationalError as error:
        sys.exit(database_error_message(error))
    except (MigrationSchemaMissing, ProgrammingError) as error:
        if not (denial := _missing_privilege(error)):
            raise
        sys.exit(
            f"the database of DATABASE_URL: {denial.diag.message_primary}: to grant the privileges,"
            " run `migrate` as the database's owner (docs/operators/security.md#database-roles)"
        )


def _missing_privilege(error: BaseException | None) -> InsufficientPrivilege | None:
    if error is None or isinstance(error, InsufficientPrivilege):
        return error
    return _missing_privilege(error.__cause__ or error.__context__)


def database_error_message(error: Exception) -> str:
    reason = " ".join(str(error).split()) or "no reason given"
    if "startup parameter" in reason:  # PgBouncer rejects some that PostgreSQL accepts
        reason += " (through a pooler, set SARVEX_DATABASE_POOLER=transaction)"
    if settings.DATABASE_URL_IS_GIVEN:
        return f"the database of DATABASE_URL: {reason}"
    embedded = f"PostgreSQL of {settings.SARVEX_HOME}"
    if "Connection refused" in reason:
        return f'{embedded} is not running: start it with "{run_command()}"'
    return f"{embedded}: {reason}"

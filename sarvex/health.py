"""Liveness and readiness checks."""

from __future__ import annotations

from contextlib import suppress
from importlib.util import find_spec
from pkgutil import iter_modules

import structlog
from cryptography.fernet import Fernet
from django.apps import apps
from django.conf import settings
from django.db import Error, OperationalError, connection
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.recorder import MigrationRecorder
from django.http import HttpRequest, HttpResponse, JsonResponse
from psycopg.errors import ReadOnlySqlTransaction

from idempotency import replay_cache
from orders.core.lost_commits import COMMAND
from orders.core.restore_pause import closed_merchants
from orders.merchants.unreadable_secrets import has_wrong_keys
from sarvex.database.deadlines import Deadline

log = structlog.get_logger(__name__)

DEADLINE = 5.0  # seconds
DOWN, READ_ONLY = "down", "read-only"
WRONG_KEYS = "SARVEX_ENCRYPTION_KEYS and SECRET_KEY cannot decrypt the stored provider credentials"
_migrated = False  # once true it stays so for the life of the process


def healthz(request: HttpRequest) -> HttpResponse:
    """Report liveness. It checks no dependency, so a database outage causes no restarts."""
    return JsonResponse({"status": "ok"})


def readyz(request: HttpRequest) -> HttpResponse:
    """Report readiness: the database is writable, is migrated and matches the encryption keys.

    Redis is reported but not required, because Sarvex is only slower without it. So is the pause
    after a restore, during which clients must still be told not to pay again.
    """
    with Deadline(DEADLINE):
        redis = "ok" if replay_cache.is_up() else "down"
        checks = {"database": database_state(), "redis": redis}
        checks["keys"] = _keys_state() if checks["database"] == "ok" else "not checked"
        with suppress(Error):
            if checks["database"] == "ok" and closed_merchants().exists():
                checks["payments"] = f"paused: run {COMMAND}"
    ready = checks["database"] == checks["keys"] == "ok"
    response = JsonResponse(
        {"status": "ready" if ready else "not ready", "checks": checks},
        status=200 if ready else 503,
    )
    if not ready:
        response.headers["Retry-After"] = "2"
    return response


def database_state() -> str:
    """Return "ok", or the reason why the database cannot serve requests."""
    try:
        if is_migrated():
            with connection.cursor() as cursor:
                # A no-op write. A SELECT would also succeed on a read-only standby.
                cursor.execute("UPDATE idempotency_outboxevent SET id = id WHERE false")
    except OperationalError as error:
        return READ_ONLY if isinstance(error.__cause__, ReadOnlySqlTransaction) else DOWN
    except Error:
        return DOWN
    return "ok" if _migrated else "migrations are missing"


def is_migrated() -> bool:
    global _migrated
    # Loading the migrations takes 10 MiB for good, and their names usually settle it.
    _migrated = (
        _migrated or _migration_names() <= MigrationRecorder(connection).applied_migrations().keys()
    )
    if not _migrated:
        executor = MigrationExecutor(connection)
        _migrated = not executor.migration_plan(executor.loader.graph.leaf_nodes())
    return _migrated


def _migration_names() -> set[tuple[str, str]]:
    names = set()
    for label in apps.app_configs:
        package, _ = MigrationLoader.migrations_module(label)
        if package and (spec := find_spec(package)):
            modules = iter_modules(spec.submodule_search_locations or [])
            names |= {(label, module.name) for module in modules if not module.name.startswith("_")}
    return names


def malformed_keys() -> list[str]:
    """Describe each entry of SARVEX_ENCRYPTION_KEYS that is not a Fernet key."""
    problems = []
    for number, key in enumerate(settings.SARVEX_ENCRYPTION_KEYS, start=1):
        try:
            Fernet(key)
        except ValueError:
            problems.append(f"SARVEX_ENCRYPTION_KEYS: entry {number} is not a valid Fernet key")
    return problems


def _keys_state() -> str:
    try:
        causes = malformed_keys() or ([WRONG_KEYS] if has_wrong_keys() else [])
    except Error:
        return "not checked"
    if not causes:
        return "ok"
    log.error("keys_unusable", cause=causes[0])  # a load balancer discards the response's body
    return causes[0]

"""Is the process alive, and may it be sent requests?"""

from __future__ import annotations

from django.db import Error, OperationalError, connection
from django.db.migrations.executor import MigrationExecutor
from django.http import HttpRequest, HttpResponse, JsonResponse
from psycopg.errors import ReadOnlySqlTransaction

from idempotency import replay_cache
from sarvex.database.deadlines import Deadline

DEADLINE = 5.0  # seconds
_migrated = False  # once true it stays so for the life of the process


def healthz(request: HttpRequest) -> HttpResponse:
    """Say that the process answers; asks nobody else, so that a sick database restarts nothing."""
    return JsonResponse({"status": "ok"})


def readyz(request: HttpRequest) -> HttpResponse:
    """Say whether requests can be served: the database takes them, and has all migrations.

    Redis is reported and not required, since without it the service is slower and not wrong.
    """
    with Deadline(DEADLINE):
        redis = "ok" if replay_cache.is_up() else "down"
        checks = {"database": database_state(), "redis": redis}
    ready = checks["database"] == "ok"
    response = JsonResponse(
        {"status": "ready" if ready else "not ready", "checks": checks},
        status=200 if ready else 503,
    )
    if not ready:
        response.headers["Retry-After"] = "2"
    return response


def database_state() -> str:
    """Return "ok" where requests can be served, or else why not."""
    global _migrated
    try:
        if not _migrated:
            executor = MigrationExecutor(connection)
            _migrated = not executor.migration_plan(executor.loader.graph.leaf_nodes())
        if _migrated:
            with connection.cursor() as cursor:
                # Changes nothing, and is refused where nothing can be changed. A standby can read.
                cursor.execute("UPDATE idempotency_outboxevent SET id = id WHERE false")
    except OperationalError as error:
        return "read-only" if isinstance(error.__cause__, ReadOnlySqlTransaction) else "down"
    except Error:
        return "down"
    return "ok" if _migrated else "migrations are missing"

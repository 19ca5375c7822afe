"""The retention that PostgreSQL enforces on a role without DELETE on the audit log."""

from __future__ import annotations

from datetime import datetime, timedelta

import structlog
from django.conf import settings
from django.db import connection

log = structlog.get_logger(__name__)


def store_retention(retention: timedelta) -> bool:
    """Store the retention in the database, and return whether that changed it.

    Does nothing unless the database is migrated far enough and this role owns it.
    """
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT pg_has_role(proowner, 'USAGE') FROM pg_proc"
            " WHERE oid = to_regprocedure('audit_retention()')"
        )
        if cursor.fetchone() != (True,):
            return False
        cursor.execute("SELECT audit_retention()")
        if cursor.fetchone() == (retention,):
            return False
        # In seconds, because the length of a day depends on the session's time zone.
        cursor.execute(
            "CREATE OR REPLACE FUNCTION audit_retention() RETURNS interval LANGUAGE sql STABLE"
            f" RETURN make_interval(secs => {retention.total_seconds():f})"
        )
        return True


def permitted_cutoff(cutoff: datetime) -> datetime:
    """Return the cutoff, or the latest earlier one that the database allows this role."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT statement_timestamp(), audit_retention()"
            " WHERE NOT has_table_privilege('audit_mutationattempt', 'DELETE')"
        )
        row = cursor.fetchone()
    if row is None:
        return cutoff
    now, stored = row
    if stored != settings.SARVEX_AUDIT_RETENTION:
        log.warning(
            "audit_retention_differs",
            stored_days=stored / timedelta(days=1),
            configured_days=settings.SARVEX_AUDIT_RETENTION / timedelta(days=1),
            action="run `sarvex migrate` as the owner, with the same SARVEX_AUDIT_RETENTION",
        )
    return min(cutoff, now - stored)

"""Cached responses are scoped to the primary's timeline."""

from __future__ import annotations

from django.db import connection, transaction

from idempotency import timeline

STANDBY = """
CREATE SCHEMA standby;
CREATE FUNCTION standby.pg_is_in_recovery() RETURNS boolean LANGUAGE sql AS 'SELECT true';
SET LOCAL search_path = standby, pg_catalog, public
"""


class TestTimeline:
    def test_is_unknown_on_a_standby_that_may_lag(self) -> None:
        timeline.expire_cache()
        on_primary = timeline.timeline()
        try:
            with transaction.atomic(), connection.cursor() as cursor:
                for statement in STANDBY.split(";"):
                    cursor.execute(statement)
                timeline.expire_cache()
                on_standby = timeline.timeline()
                transaction.set_rollback(True)
        finally:
            timeline.expire_cache()

        assert on_primary
        assert on_standby == ""

"""Parse `timestamptz` values with the standard library, several times faster than Django does."""

from __future__ import annotations

from datetime import UTC, datetime

from psycopg.abc import Buffer
from psycopg.types.datetime import TimestamptzLoader


class UtcLoader(TimestamptzLoader):
    """Django uses its own loader for a connection that has another `timezone`."""

    timezone = UTC

    def load(self, data: Buffer) -> datetime:
        try:
            return datetime.fromisoformat(str(data, "ascii")).astimezone(UTC)
        except ValueError:  # such as infinity, for which psycopg has the right error
            return super().load(data).astimezone(UTC)

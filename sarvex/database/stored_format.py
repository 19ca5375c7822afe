"""Keep a release away from data that is more than one release newer.

The previous release serves during an upgrade. An older one would skip payment checks that it does
not know. The format is a row of Django's migrations table, which every role can read.
"""

from __future__ import annotations

from contextlib import suppress

import psycopg
from django.core.exceptions import ImproperlyConfigured
from django.db import connection
from django.db.migrations.recorder import MigrationRecorder

from sarvex import __version__
from sarvex.database.connection import Connection

STORED_FORMAT = 7  # each release has its own
LABEL = "sarvex_stored_format"


class NewerData(ImproperlyConfigured):
    def __init__(self, stored_format: int) -> None:
        super().__init__(
            f"the database has stored format {stored_format}, but Sarvex {__version__} runs only on"
            f" formats up to {STORED_FORMAT + 1}: run the newer version, or restore a backup"
            " (docs/operators/upgrades.md#roll-back-an-upgrade)"
        )


def record_format() -> None:
    recorder = MigrationRecorder(connection)
    recorder.ensure_schema()
    recorder.migration_qs.get_or_create(app=LABEL, name=str(STORED_FORMAT))


def check_format(database: Connection) -> None:
    """Close a connection in autocommit mode and raise `NewerData`, if its data is too new."""
    with suppress(psycopg.errors.UndefinedTable):  # nothing is installed yet
        rows = database.execute("SELECT name FROM django_migrations WHERE app = %s", [LABEL])
        if (newest := max((int(name) for (name,) in rows), default=0)) > STORED_FORMAT + 1:
            database.close()
            raise NewerData(newest)


def check_format_at_start() -> None:
    """Leave no connection for a fork to inherit. After an outage, each new one is checked."""
    with (
        suppress(psycopg.Error),
        Connection.connect(**connection.get_connection_params(), autocommit=True) as database,
    ):
        check_format(database)

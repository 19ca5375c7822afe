"""backup: write the database to a file with pg_dump."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path
from typing import Any

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError, CommandParser
from django.db import connection
from psycopg import sql

from sarvex.database.address import address_of, parameters_of
from sarvex.management.backups.archive import Archive
from sarvex.management.backups.programs import (
    connection_arguments,
    find_programs,
    reporting,
    running,
)
from sarvex.management.owner import connect_as_owner

DATABASE = """
SELECT current_setting('server_version_num')::int / 10000, current_schema()::text,
    to_regclass('orders_merchant') IS NOT NULL
"""


class Command(BaseCommand):
    help = (
        "Write a consistent backup of the database to a new file, while Sarvex keeps serving. The"
        " file does not contain the encryption keys: keep a copy of .env too."
    )
    requires_system_checks = ()

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("file", type=Path, help="the file to create")

    def handle(self, *args: Any, **options: Any) -> None:
        path: Path = options["file"]
        _check_is_new(path)
        connection.checks_format = False  # type: ignore[attr-defined]  # a copy harms no data
        connect_as_owner()
        with connection.cursor() as cursor:
            cursor.execute(DATABASE)
            version, schema, is_installed = cursor.fetchone()
        connection.close()
        if not is_installed:
            raise CommandError("The database has no Sarvex tables. Check DATABASE_URL.")
        programs = find_programs(server_version=version)
        try:
            problems = self._write_backup(path, programs=programs, schema=schema)
        except OSError as error:
            raise CommandError(f"{path} cannot be written ({error.strerror}).") from None

        self._write(f"Wrote {path} ({_size(path)}). It contains buyers' personal data.")
        keys = settings.SARVEX_HOME / "secret_key" if settings.SECRET_KEY_IS_OURS else ".env"
        self._write(
            "It does not contain the encryption keys, and cannot be used without them. Keep"
            f" SECRET_KEY and SARVEX_ENCRYPTION_KEYS (a copy of {keys}) in a separate, safe place."
        )
        for problem in problems:
            self.stderr.write(f"Warning: the configured keys do not fit this backup. {problem}")

    def _write_backup(self, path: Path, *, programs: Path, schema: str) -> list[str]:
        """Create the file only once it is complete and on disk. Return its key problems."""
        database = parameters_of(connection.settings_dict)
        command = [str(programs / "pg_dump"), "--format=custom", "--lock-wait-timeout=60000"]
        command.append(f"--schema={sql.Identifier(schema).as_string()}")
        descriptor, name = tempfile.mkstemp(".partial", f".{path.name}.", path.parent)
        temp_path = Path(name)
        try:
            self._write(f"Backing up {address_of(database)}…")
            with (
                reporting(lambda: f"{_size(temp_path)} written", self._write),
                connection_arguments(database) as (arguments, environment),
                running([*command, *arguments, f"--file={temp_path}"], env=environment) as pg_dump,
            ):
                pass
            if pg_dump.returncode:
                raise CommandError("pg_dump failed: see above. No backup was written.")
            os.fsync(descriptor)
            problems = Archive(temp_path, programs).key_problems(schema)
            _check_is_new(path)
            temp_path.rename(path)
        finally:
            os.close(descriptor)
            temp_path.unlink(missing_ok=True)
        _sync_folder(path.parent)
        return problems

    def _write(self, line: str) -> None:
        self.stdout.write(line)
        self.stdout.flush()


def _check_is_new(path: Path) -> None:
    if os.path.lexists(path):
        raise CommandError(f"{path} already exists. Choose another file name.")


def _sync_folder(folder: Path) -> None:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _size(path: Path) -> str:
    return f"{path.stat().st_size / 1e6:,.1f} MB"

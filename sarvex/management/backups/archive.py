"""Read a backup without a database, so that a restore can refuse before it changes anything."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from django.core.management.base import CommandError
from django.db.migrations.loader import MigrationLoader

from audit.signatures import known_key_ids
from orders.models.secrets import SecretUnreadable, decrypt
from sarvex.management.backups.programs import running

APPS = ("audit", "idempotency", "orders")
TABLES_WITH_SECRETS = (
    "orders_merchant",
    "orders_providercredential",
    "orders_signingkey",
    "orders_store",
    "orders_webhookendpoint",
)
FERNET_TOKEN = re.compile(r"gAAAAA[\w=-]+")


@dataclass(frozen=True, slots=True)
class Archive:
    """A file in pg_dump's custom format. Reading raises `CommandError` if it is damaged."""

    path: Path
    programs: Path

    def schemas(self) -> list[str]:
        """Return the schemas that have Sarvex's tables."""
        listing = "".join(self._lines("--list"))
        return re.findall(r" TABLE DATA (.+) orders_merchant ", listing)

    def newer_migrations(self, schema: str) -> list[str]:
        """Return the backup's migrations that come after the last ones of this version."""
        known = MigrationLoader(None).disk_migrations
        last = {app: max(name for label, name in known if label == app) for app in APPS}
        return [
            f"{row['app']}.{row['name']}"
            for row in self._rows(schema, "django_migrations")
            if row["app"] in last and row["name"][:4] > last[row["app"]][:4]
        ]

    def key_problems(self, schema: str) -> list[str]:
        """Describe what the configured keys cannot decrypt or verify."""
        unreadable = set()
        for row in self._rows(schema, *TABLES_WITH_SECRETS):
            encrypted = " ".join(
                value for column, value in row.items() if column.endswith("sealed")
            )
            if not all(map(_is_readable, FERNET_TOKEN.findall(encrypted))):
                unreadable.add(row.get("merchant_id") or row["id"])
        problems = []
        if unreadable:
            more = f" and {len(unreadable) - 3} more" if len(unreadable) > 3 else ""
            problems.append(
                "SARVEX_ENCRYPTION_KEYS and SECRET_KEY cannot decrypt the secrets of"
                f" {', '.join(sorted(unreadable)[:3])}{more}."
            )
        links = ((int(row["number"]), row["key_id"]) for row in self._rows(schema, "audit_link"))
        newest = max(links, default=None)
        if newest and newest[1] not in known_key_ids():
            problems.append("The audit log was signed with a different SECRET_KEY.")
        return problems

    def _rows(self, schema: str, *tables: str) -> Iterator[dict[str, str]]:
        """Yield the tables' rows, with values in COPY's text format."""
        selection = [f"--schema={schema}", *(f"--table={table}" for table in tables)]
        columns: list[str] = []
        for line in self._lines("--data-only", "--file=-", *selection):
            if line == "\\.\n":
                columns = []
            elif columns:
                yield dict(zip(columns, line.rstrip("\n").split("\t"), strict=False))
            elif header := re.fullmatch(r"COPY .*? \((.*)\) FROM stdin;\n", line):
                columns = header[1].replace('"', "").split(", ")

    def _lines(self, *arguments: str) -> Iterator[str]:
        command = [str(self.programs / "pg_restore"), "--format=custom", *arguments, str(self.path)]
        with running(command, stdout=subprocess.PIPE) as process:
            assert process.stdout is not None
            for line in process.stdout:
                if line.endswith(b"\n"):  # otherwise pg_restore has failed
                    yield line.decode(errors="replace")
        if process.returncode:
            raise CommandError(
                f"pg_restore cannot read {self.path}: it is damaged, is not a backup, or needs a"
                " newer pg_restore. Nothing was changed."
            )


def _is_readable(token: str) -> bool:
    try:
        decrypt(token)
    except SecretUnreadable:
        return False
    return True

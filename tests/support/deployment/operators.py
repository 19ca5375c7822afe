"""An operator with a folder, and a PostgreSQL account like that of a managed service."""

from __future__ import annotations

import os
import secrets
import subprocess
import sys
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from unittest import mock
from urllib.parse import quote, urlsplit

import psycopg

from sarvex.management.setup.files import read_settings
from sarvex.management.setup.init import init
from tests.support.database.database_roles import superuser_url
from tests.support.database.databases import url_of
from tests.support.runner.timeouts import TEST_TIMEOUT

ADMIN_PASSWORD = "p@ss/w:rd#1"


@dataclass
class Operator:
    folder: Path
    name: str  # the database's name, and the prefix of each role's name
    superuser: psycopg.Connection

    def admin_url(self, database=None):
        server = urlsplit(os.environ["DATABASE_URL"]).netloc.rpartition("@")[2]
        account = f"{self.name}_admin:{quote(ADMIN_PASSWORD, safe='')}"
        query = "sslmode=disable&connect_timeout=20"
        return f"postgresql://{account}@{server}/{database or self.name}?{query}"

    def init_arguments(self):
        return [
            *("--url", "https://pay.example.com"),
            *("--database", self.admin_url()),
            *("--redis", os.environ["REDIS_URL"]),
        ]

    def init(self, *arguments):
        """Run `init --no-migrate` in this process; return its error, if any."""
        arguments = [*self.init_arguments(), "--no-migrate", *arguments]
        with mock.patch.dict(os.environ, {"SARVEX_STARTED_IN": str(self.folder)}, clear=True):
            try:
                init(arguments)
            except SystemExit as error:
                return str(error)
        return None

    def run(self, *arguments, **variables):
        return subprocess.run(
            [sys.executable, "-m", "sarvex", *arguments],
            cwd=self.folder,
            env={"PATH": os.environ["PATH"], **variables},
            capture_output=True,
            text=True,
            timeout=2 * TEST_TIMEOUT,
        )

    def settings(self, file=".env"):
        return read_settings(self.folder / file)

    def connect(self, file=".env"):
        return psycopg.connect(self.settings(file)["DATABASE_URL"], autocommit=True)

    def as_superuser(self):
        return psycopg.connect(url_of(superuser_url(), self.name), autocommit=True)


@contextmanager
def new_operator(folder):
    name = f"shop_{secrets.token_hex(4)}"
    with psycopg.connect(superuser_url(), autocommit=True) as superuser:
        superuser.execute(
            f"CREATE ROLE {name}_admin LOGIN CREATEROLE CREATEDB PASSWORD '{ADMIN_PASSWORD}'"
        )
        try:
            yield Operator(folder, name, superuser)
        finally:
            superuser.execute(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
            roles = "SELECT rolname FROM pg_roles WHERE starts_with(rolname, %s) ORDER BY oid DESC"
            for (role,) in superuser.execute(roles, [name]).fetchall():
                superuser.execute(f"DROP ROLE {role}")

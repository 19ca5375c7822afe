"""A PostgreSQL server that one test module may freeze, restart or make read-only."""

from __future__ import annotations

import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

import psutil
import psycopg
from django.db import connection
from django.test import override_settings

from sarvex.config.database import database_settings
from sarvex.dev import postgres
from sarvex.dev.programs import postgres_programs
from sarvex.dev.server_paths import ServerPaths, server_paths
from tests.support.database.databases import connect_cheaply, database_url_of
from tests.support.runner.timeouts import eventually

IDLE = {psutil.STATUS_STOPPED, psutil.STATUS_ZOMBIE}


@dataclass
class Server:
    paths: ServerPaths
    running: postgres.RunningPostgres

    @property
    def url(self) -> str:
        return postgres.url(self.paths, self.running)

    def as_superuser(self, *statements: str) -> None:
        with psycopg.connect(
            self.url,
            user=postgres.OWNER,
            password=postgres._passwords(self.paths)[postgres.OWNER],
            dbname="postgres",
            autocommit=True,
        ) as session:
            for statement in statements:
                session.execute(statement)

    def restart_as_standby(self) -> None:
        postgres.stop(self.paths)
        (self.paths.postgres_data / "standby.signal").touch()
        self.running = postgres.start(self.paths, tethered=True)

    def freeze(self) -> None:
        """Stop every process of the server. The kernel still accepts and acknowledges."""
        postmaster = psutil.Process(self.running.pid)
        _stop(postmaster)
        for child in postmaster.children():
            _stop(child)

    def freeze_sessions(self, pids: list[int]) -> None:
        for child in psutil.Process(self.running.pid).children():
            if child.pid in pids:
                _stop(child)

    def thaw(self) -> None:
        postmaster = psutil.Process(self.running.pid)
        for process in [*postmaster.children(), postmaster]:
            with suppress(psutil.NoSuchProcess):
                process.send_signal(signal.SIGCONT)


def _stop(process: psutil.Process) -> None:
    with suppress(psutil.NoSuchProcess):
        process.send_signal(signal.SIGSTOP)
        eventually(lambda: process.status() in IDLE)


@contextmanager
def own_postgres(home: Path) -> Iterator[Server]:
    """Run a server with a copy of this process's database, which is faster than migrating."""
    paths = server_paths(home)
    with patch.dict(postgres.SETTINGS, fsync="off"):
        server = Server(paths, postgres.start(paths, tethered=True))
        try:
            connect_cheaply(server.url)
            programs = postgres_programs(paths)
            source = database_url_of(connection.settings_dict["NAME"])
            dump = subprocess.check_output([programs / "pg_dump", "--no-owner", "--no-acl", source])
            load = [
                programs / "psql",
                "--no-psqlrc",
                "--quiet",
                "--set=ON_ERROR_STOP=1",
                server.url,
            ]
            subprocess.run(load, input=dump, stdout=subprocess.DEVNULL, check=True)
            yield server
        finally:
            server.thaw()
            postgres.stop(paths)


@contextmanager
def connected_to(url: str, *, pooler: bool = False) -> Iterator[None]:
    """Give every thread of this process another DATABASE_URL and a new pool."""
    original = dict(connection.settings_dict)
    try:
        with override_settings(SARVEX_DATABASE_POOLER="transaction" if pooler else ""):
            _reconfigure(database_settings(url, pooler=pooler))
            yield
    finally:
        _reconfigure(original)


def _reconfigure(settings: dict[str, object]) -> None:
    connection.close()
    old_pool = connection.pool
    connection.settings_dict.update(settings)
    del connection._connection_pools[connection.alias]
    old_pool.close()

"""The benchmark's servers and processes, with a separate home and ports."""

from __future__ import annotations

import os
import sys
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from urllib.parse import urlsplit, urlunsplit

import psutil
import psycopg

from sarvex.dev import ports, servers
from sarvex.dev.errors import DevError
from sarvex.dev.launcher import MARK, Launcher
from sarvex.dev.procfile import development_commands
from sarvex.dev.server_paths import server_paths

DATABASE = "sarvex_bench"
EMPTY = f"{DATABASE}_empty"  # migrated, to be copied
# The web server configuration that other idempotency layers used for their published results.
TWO_BY_FOUR = {"--workers": "2", "--blocking-threads": "4"}
READY_TIMEOUT = 60.0  # seconds for a process to become ready


@dataclass
class Stack:
    """A migrated PostgreSQL database, Valkey, and the processes that use them."""

    home: Path
    environment: dict[str, str]
    server_url: str  # of a database that is not measured
    database_url: str
    redis_url: str
    processes: dict[str, Process]  # PostgreSQL and Valkey

    @property
    def logs(self) -> Path:
        return self.home / "logs"

    def manage(self, *arguments: str) -> str:
        """Run a command of `manage.py` and return what it printed."""
        return self.python("manage.py", *arguments)

    def python(self, *arguments: str) -> str:
        """Run Python with the stack's settings and return what it printed."""
        launcher = self._launcher("setup", self.environment)
        return launcher.check_output([sys.executable, *arguments], purpose=arguments[1])

    @contextmanager
    def running(
        self, name: str, line: str, *, replaced: Mapping[str, str] | None = None, **variables: str
    ) -> Iterator[Server]:
        """Run a Procfile entry until the block ends. `replaced` overrides its options."""
        port = ports.port_for(self.home, name)
        port_variables = dict.fromkeys(("PORT", "SANDBOX_PORT", "MAILBOX_PORT"), str(port))
        environment = {**self.environment, **variables, **port_variables}
        command = development_commands(environment)[line]
        for option, value in (replaced or {}).items():
            command += [option, value]  # the last value wins
        launcher = self._launcher(name, environment)
        try:
            yield Server(launcher.start(name, command).pid, port)
        finally:
            launcher.stop()

    def kept(self, suffix: str) -> Stack:
        """Return this stack with a migrated database that outlives the run."""
        name = f"{DATABASE}_{suffix}"
        other = self._with_database(name)
        try:
            self._create(name, template=EMPTY)
        except psycopg.errors.DuplicateDatabase:
            other.manage("migrate", "--no-input")
        return other

    @contextmanager
    def copy(self, suffix: str) -> Iterator[Stack]:
        """Use a copy of the database, which must have no connections, until the block ends."""
        name = f"{DATABASE}_{suffix}"
        self.clone(name)
        try:
            yield self._with_database(name)
        finally:
            self._drop(name)

    def clone(self, name: str) -> None:
        """Replace the database of this name with a copy of this one."""
        self._drop(name)
        self._create(name, template=urlsplit(self.database_url).path[1:])

    def _create(self, name: str, *, template: str) -> None:
        with psycopg.connect(self.server_url, autocommit=True) as connection:
            # Since PostgreSQL 15, the default writes every page to the WAL too.
            strategy = "STRATEGY FILE_COPY" if connection.info.server_version >= 150_000 else ""
            connection.execute(f"CREATE DATABASE {name} TEMPLATE {template} {strategy}")

    def _drop(self, name: str) -> None:
        with psycopg.connect(self.server_url, autocommit=True) as connection:
            try:
                connection.execute(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
            except psycopg.errors.InsufficientPrivilege:  # autovacuum, which a plain DROP stops
                connection.execute(f"DROP DATABASE IF EXISTS {name}")

    def _with_database(self, name: str) -> Stack:
        url = _url_of(self.server_url, name)
        return replace(self, environment=self.environment | {"DATABASE_URL": url}, database_url=url)

    def _launcher(self, name: str, environment: dict[str, str]) -> Launcher:
        marked = {**environment, MARK: f"{self.home}#{name}"}
        return Launcher(marked, servers.CHECKOUT, self.logs, threading.Event())


@dataclass(frozen=True)
class Process:
    """A running process with its children."""

    pid: int

    def cpu(self) -> float:
        """Return the CPU seconds of the process tree."""
        while True:
            # The first four values are user and system time, for itself and for exited children.
            with suppress(psutil.NoSuchProcess):  # a child ended: its parent has its time now
                return sum(sum(process.cpu_times()[:4]) for process in self._process_tree())
            if not psutil.pid_exists(self.pid):
                raise DevError(f"process {self.pid} has ended")

    def memory(self) -> int:
        """Return the tree's RSS in bytes. A shared page counts once for each process."""
        return sum(process.memory_info().rss for process in self._process_tree())

    def pss(self) -> int:
        """Return the tree's PSS in bytes, which divides shared pages among their processes.

        Only Linux reports that. Elsewhere, shared pages are left out.
        """
        readings = (process.memory_full_info() for process in self._process_tree())
        return sum(getattr(reading, "pss", reading.uss) for reading in readings)

    def _process_tree(self) -> list[psutil.Process]:
        process = psutil.Process(self.pid)
        return [process, *process.children(recursive=True)]


@dataclass(frozen=True)
class Server(Process):
    """A process that was given a port."""

    port: int

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def wait(self, path: str) -> None:
        """Wait until the path returns 200."""
        deadline = time.monotonic() + READY_TIMEOUT
        while not ports.is_ready(self.port, path):
            if time.monotonic() > deadline:
                raise DevError(f"timed out waiting for a 200 on port {self.port} at {path}")
            time.sleep(0.1)


@contextmanager
def stack(home: Path) -> Iterator[Stack]:
    """Run this home's servers with a new, migrated database until the block ends."""
    for log in (server_paths(home).logs).glob("*.log"):
        log.unlink()
    (home / "sandbox.json").unlink(missing_ok=True)  # the payments of earlier runs
    started = servers.start(home, kept=False)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ.get('PATH', os.defpath)}"
    try:
        with psycopg.connect(started.database_url, autocommit=True) as connection:
            connection.execute(f"DROP DATABASE IF EXISTS {DATABASE} WITH (FORCE)")
            connection.execute(f"CREATE DATABASE {DATABASE}")
        url = _url_of(started.database_url, DATABASE)
        environment = {
            **os.environ,
            "SARVEX_HOME": str(home),
            "DATABASE_URL": url,
            "REDIS_URL": started.redis_url,
            "SARVEX_INSECURE_HTTP": "1",
            "SARVEX_GUEST_RATE_LIMIT": "10000",  # one connection sends 100 requests a second
            "STRIPE_API_BASE": "http://127.0.0.1:1",  # until a sandbox runs
            "LOG_LEVEL": "INFO",
            "PATH": path,
        }
        processes = {
            "PostgreSQL": Process(started.postgres_pid),
            "Valkey": Process(started.valkey_pid),
        }
        running = Stack(home, environment, started.database_url, url, started.redis_url, processes)
        running.manage("migrate", "--no-input")
        running.clone(EMPTY)
        yield running
    finally:
        servers.stop(home)


def _url_of(server_url: str, database: str) -> str:
    return urlunsplit(urlsplit(server_url)._replace(path=f"/{database}"))

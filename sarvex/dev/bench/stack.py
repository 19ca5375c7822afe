"""The benchmark's own stack: servers and processes in a home and on ports of its own."""

from __future__ import annotations

import http.client
import os
import sys
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit, urlunsplit

import psutil
import psycopg

from sarvex.dev import ports, servers
from sarvex.dev.places import places_of
from sarvex.dev.procfile import development_commands
from sarvex.dev.refusals import Refused
from sarvex.dev.supervisor import MARK, Supervisor

DATABASE = "sarvex_bench"
PATIENCE = 60.0  # seconds for a process to answer


@dataclass
class Stack:
    """PostgreSQL with an empty, migrated database, Valkey, and whatever is started beside them."""

    home: Path
    environment: dict[str, str]
    database_url: str
    redis_url: str
    processes: dict[str, Process]  # PostgreSQL and Valkey

    def manage(self, *words: str) -> str:
        """Run a command of `manage.py` and return what it printed."""
        return self.python("manage.py", *words)

    def python(self, *words: str) -> str:
        """Run Python with the stack's settings and return what it printed."""
        supervisor = self._supervisor("setup", self.environment)
        return supervisor.ask([sys.executable, *words], purpose=words[1])

    @contextmanager
    def running(
        self, name: str, line: str, *, replaced: Mapping[str, str] | None = None, **given: str
    ) -> Iterator[Server]:
        """Run a line of the Procfile until the block ends, some of its words' values replaced."""
        port = ports.port_for(self.home, name)
        ports_of_lines = dict.fromkeys(("PORT", "SANDBOX_PORT", "MAILBOX_PORT"), str(port))
        environment = {**self.environment, **given, **ports_of_lines}
        command = development_commands(environment)[line]
        for option, value in (replaced or {}).items():
            command += [option, value]  # the last value wins
        supervisor = self._supervisor(name, environment)
        try:
            supervisor.start({name: command})
            child = supervisor.processes[0].child
            if child is None:
                raise Refused(f"{name} did not start")
            yield Server(child.pid, port)
        finally:
            supervisor.stop(threading.Event())

    def _supervisor(self, name: str, environment: dict[str, str]) -> Supervisor:
        marked = {**environment, MARK: f"{self.home}#{name}"}
        return Supervisor(marked, servers.CHECKOUT, self.home / "logs", threading.Event())


@dataclass(frozen=True)
class Process:
    """A running process with its children."""

    pid: int

    def cpu(self) -> float:
        """CPU seconds that they have used."""
        # Of each the four: its own, and those of its children that have ended.
        return sum(sum(process.cpu_times()[:4]) for process in self._family())

    def memory(self) -> int:
        """Bytes that they hold, pages that they share counted for each."""
        return sum(process.memory_info().rss for process in self._family())

    def _family(self) -> list[psutil.Process]:
        process = psutil.Process(self.pid)
        return [process, *process.children(recursive=True)]


@dataclass(frozen=True)
class Server(Process):
    """A process that was given a port."""

    port: int

    @property
    def url(self) -> str:
        """Where it listens."""
        return f"http://127.0.0.1:{self.port}"

    def wait(self, path: str) -> None:
        """Return when it answers 200."""
        deadline = time.monotonic() + PATIENCE
        while not _answers(self.port, path):
            if time.monotonic() > deadline:
                raise Refused(f"nothing answers 200 on port {self.port} at {path}")
            time.sleep(0.1)


@contextmanager
def stack(home: Path, *, keep_as: str = "") -> Iterator[Stack]:
    """Start servers in this home, make a database anew, migrate it, and stop the servers again.

    With `keep_as`, the database has that suffix and is reused if it exists.
    """
    name = f"{DATABASE}_{keep_as}" if keep_as else DATABASE
    for log in (places_of(home).logs).glob("*.log"):
        log.unlink()
    started = servers.start(home, kept=False)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ.get('PATH', os.defpath)}"
    try:
        with psycopg.connect(started.database_url, autocommit=True) as connection:
            if not keep_as:
                connection.execute(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
            with suppress(psycopg.errors.DuplicateDatabase):
                connection.execute(f"CREATE DATABASE {name}")
        address = urlunsplit(urlsplit(started.database_url)._replace(path=f"/{name}"))
        environment = {
            **os.environ,
            "SARVEX_HOME": str(home),
            "DATABASE_URL": address,
            "REDIS_URL": started.redis_url,
            "SARVEX_INSECURE_HTTP": "1",
            "LOG_LEVEL": "INFO",
            "PATH": path,
        }
        processes = {
            "PostgreSQL": Process(started.postgres_pid),
            "Valkey": Process(started.valkey_pid),
        }
        running = Stack(home, environment, address, started.redis_url, processes)
        running.manage("migrate", "--no-input")
        yield running
    finally:
        servers.stop(home)


def _answers(port: int, path: str) -> bool:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET", path)
        return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()

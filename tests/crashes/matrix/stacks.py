"""Parallel stacks, each with its own web server, worker, beat and database."""

from __future__ import annotations

import fcntl
import json
import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import psycopg

from sarvex.dev import servers
from sarvex.dev.errors import DevError
from sarvex.dev.servers import CHECKOUT
from tests.crashes.cells import Cell
from tests.support.database import databases
from tests.support.deployment.processes import api_bases, sandbox_process

MAX_STACKS = 15  # Valkey's databases, less the one used for migrating
STOP_TIMEOUT = 20.0  # seconds to wait for a stack to stop


def settings_for(home: Path) -> dict[str, str]:
    """Return the environment of the stacks' processes, without the server URLs."""
    return {
        "DJANGO_SETTINGS_MODULE": "sarvex.settings",
        "SARVEX_HOME": str(home),
        "SECRET_KEY": "only-for-crashes-" + "0123456789abcdef" * 4,
        "SARVEX_INSECURE_HTTP": "1",
        "SARVEX_WEBHOOK_ALLOW_PRIVATE": "1",
    }


@dataclass
class Stack:
    """One stack's process, which runs one cell at a time."""

    number: int
    process: subprocess.Popen[str]

    def run(self, cell: Cell) -> dict[str, Any]:
        """Run one cell and return its result.

        Raises:
            Refused: the stack's own process ended.
        """
        self._write(json.dumps(asdict(cell)))
        return self.read()

    def read(self) -> dict[str, Any]:
        """Return the process's next message."""
        line = self.process.stdout.readline() if self.process.stdout else ""
        if not line:
            raise DevError(f"stack {self.number} exited unexpectedly: see its log")
        message: dict[str, Any] = json.loads(line)
        return message

    def _write(self, line: str) -> None:
        if self.process.stdin is None:
            raise DevError(f"stack {self.number} has no input pipe")
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def end(self) -> None:
        """Stop the process and its servers."""
        if self.process.stdin:
            self.process.stdin.close()
        try:
            self.process.wait(STOP_TIMEOUT)
        except subprocess.TimeoutExpired:
            self.process.terminate()
            self.process.wait(STOP_TIMEOUT)


@dataclass(frozen=True)
class SharedServers:
    """The servers and environment that all stacks share."""

    environment: dict[str, str]
    database_url: str
    redis_url: str
    sandbox: str
    postgres: str  # the server's version


@contextmanager
def shared_servers(home: Path) -> Iterator[SharedServers]:
    """Start PostgreSQL, Valkey and a sandbox in this home."""
    home.mkdir(parents=True, exist_ok=True)
    with ExitStack() as cleanup:
        cleanup.enter_context(_exclusive_lock(home))
        running = servers.start(home, kept=False)
        cleanup.callback(servers.stop, home)
        environment = {
            **os.environ,
            **settings_for(home),
            "REDIS_URL": running.redis_url,
            "DATABASE_URL": running.database_url,
        }
        databases.connect_cheaply(running.database_url)
        sandbox = cleanup.enter_context(sandbox_process(home))
        with psycopg.connect(running.database_url) as connection:
            version = connection.info.parameter_status("server_version") or ""
        yield SharedServers(environment, running.database_url, running.redis_url, sandbox, version)


@contextmanager
def stacks(home: Path, shared: SharedServers, count: int) -> Iterator[list[Stack]]:
    """Run `count` stacks until the block ends."""
    started: list[Stack] = []
    try:
        for number in range(1, count + 1):
            started.append(_start(home, shared, number))
        for stack in started:
            stack.read()  # wait until it is ready
        yield started
    finally:
        threads = [threading.Thread(target=stack.end) for stack in started]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()


def _start(home: Path, shared: SharedServers, number: int) -> Stack:
    name = f"sarvex_crash_{number}"
    databases.copy_database(name, server=shared.database_url)
    environment = {
        **shared.environment,
        **api_bases(shared.sandbox),
        "DATABASE_URL": databases.url_of(shared.database_url, name),
        "REDIS_URL": f"{shared.redis_url.rpartition('/')[0]}/{number}",
    }
    folder = home / f"stack-{number}"
    folder.mkdir(exist_ok=True)
    for log in folder.glob("*.log"):
        log.unlink()
    # A file that was armed when an earlier run was killed would kill a process of this one.
    (folder / "armed").unlink(missing_ok=True)
    with (folder / "stack.log").open("ab") as log_file:
        process = subprocess.Popen(
            [sys.executable, "-m", "tests.crashes.matrix.one_stack", str(folder),
             shared.sandbox],
            cwd=CHECKOUT, env=environment, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log_file,
            start_new_session=True,
        )  # fmt: skip
    return Stack(number, process)


@contextmanager
def _exclusive_lock(home: Path) -> Iterator[None]:
    """Lock the home folder, because a second run would recreate this run's databases."""
    with (home / "run.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise DevError(f"another run is using {home}") from None
        yield

"""A whole stack whose processes die on request: web, worker and beat, on one database."""

from __future__ import annotations

import fcntl
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import psutil
import requests

from orders.sandbox.client import SandboxControl
from sarvex.dev import servers
from tests.support.database.databases import own_database
from tests.support.deployment.processes import api_bases, free_port, running

# Tests advance the database's clock instead of waiting for these. They are long enough that a busy
# machine never reaches them.
DURATIONS = {
    "SARVEX_PROVIDER_TIMEOUT": "20",
    "SARVEX_STALE_AFTER": "60",
    "SARVEX_DUPLICATE_WAIT": "1",
    "SARVEX_OUTBOX_LEASE": "60",
}
WEB_PROCESSES = 2


@dataclass
class CrashStack:
    """The stack's URL and the processes that tests can kill."""

    url: str
    stripe: SandboxControl
    web: subprocess.Popen[bytes]
    worker: subprocess.Popen[bytes]
    beat: subprocess.Popen[bytes]
    crash_file: Path
    _pause: int | None = field(default=None, init=False)

    def pause_worker(self) -> None:
        """Wait until no task is running, and let none begin until `resume_worker`."""
        if self._pause is None:
            self._pause = os.open(self.crash_file.with_suffix(".pause"), os.O_CREAT | os.O_RDWR)
            fcntl.flock(self._pause, fcntl.LOCK_EX)

    def resume_worker(self) -> None:
        if self._pause is not None:
            os.close(self._pause)
            self._pause = None

    @contextmanager
    def without_beat(self) -> Iterator[None]:
        """Start no periodic task in this block."""
        self.beat.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.beat.send_signal(signal.SIGCONT)

    @contextmanager
    def working_until_crash(self) -> Iterator[None]:
        """Run one task at a time while a point is armed, then none, and leave the worker paused.

        Otherwise a second worker process could recover the crash before the test has seen it.
        """
        marker = self.crash_file.with_suffix(".serial")
        self.pause_worker()
        marker.touch()
        try:
            yield
        finally:
            self.pause_worker()
            marker.unlink()

    def arm(self, point: str, merchant: str) -> None:
        """Kill the first process that reaches the point with this merchant's work."""
        for victim in self.crash_file.parent.glob("*.victim"):
            victim.unlink()
        draft = self.crash_file.with_suffix(".draft")
        draft.write_text(f"{point}\n{merchant}")
        draft.rename(self.crash_file)

    @property
    def is_armed(self) -> bool:
        """Whether the armed point has yet to be reached."""
        return self.crash_file.exists()

    def disarm(self) -> None:
        self.crash_file.unlink(missing_ok=True)

    def kill(self, process_type: str) -> None:
        """Send SIGKILL to the web or worker processes, but not to their supervisor."""
        parent = psutil.Process((self.web if process_type == "web" else self.worker).pid)
        for server in parent.children():
            for child in server.children():
                with suppress(ProcessLookupError):  # an earlier victim, reaped just now
                    os.kill(child.pid, signal.SIGKILL)

    def wait_until_up(self) -> None:
        """Wait until the web server responds and all of its processes are running.

        A response is not enough: one process can respond while the server is about to exit because
        the other has died twice.
        """
        deadline = time.monotonic() + 30
        while time.monotonic() < deadline:
            if self._has_all_processes() and self._responds():
                return
            time.sleep(0.05)
        raise AssertionError("the web server did not come back")

    def _has_all_processes(self) -> bool:
        try:
            servers = psutil.Process(self.web.pid).children()
            serving = [process for server in servers for process in server.children()]
            return sum(self._is_alive(process) for process in serving) >= WEB_PROCESSES
        except psutil.NoSuchProcess:
            return False

    def _is_alive(self, process: psutil.Process) -> bool:
        is_dying = self.crash_file.with_name(f"{process.pid}.victim").exists()
        return not is_dying and process.status() != psutil.STATUS_ZOMBIE

    def _responds(self) -> bool:
        try:
            return requests.get(f"{self.url}/readyz", timeout=2).status_code == 200
        except requests.RequestException:
            return False


def _with_clock_shift(env: dict[str, str], shift: float) -> dict[str, str]:
    return {**env, "SARVEX_CLOCK_SHIFT": str(shift)}


@contextmanager
def crash_stack(
    folder: Path,
    *,
    database_url: str,
    stripe: str,
    redis_url: str,
    web_clock: float = 0,
    worker_clock: float = 0,
    durations: Mapping[str, str] = DURATIONS,
) -> Iterator[CrashStack]:
    """Run a stack with crash points until the block ends. Clock offsets are in seconds."""
    port = free_port()
    url, crash_file = f"http://127.0.0.1:{port}", folder / "armed"
    env = {
        **durations,
        "DATABASE_URL": database_url,
        "REDIS_URL": redis_url,
        **api_bases(stripe),
        "SARVEX_CRASH_FILE": str(crash_file),
        "SARVEX_DB_CONNECTIONS": "6",
        "CELERY_SKIP_CHECKS": "1",
    }
    web = [sys.executable, "-m", "tests.crashes.crashing_web", str(port)]
    worker = [sys.executable, "-m", "tests.crashes.crashing_worker"]
    beat = [sys.executable, "-m", "tests.crashes.quick_beat", str(folder / "beat")]
    with ExitStack() as stack:
        ready_url = f"{url}/readyz"
        web_process = stack.enter_context(
            running(
                web, url=ready_url, log=folder / "web.log", env=_with_clock_shift(env, web_clock)
            )
        )
        worker_env = _with_clock_shift(env, worker_clock)
        worker_process = stack.enter_context(
            running(worker, url=ready_url, log=folder / "worker.log", env=worker_env)
        )
        beat_process = stack.enter_context(
            running(beat, url=ready_url, log=folder / "beat.log", env=env)
        )
        yield CrashStack(
            url, SandboxControl(stripe), web_process, worker_process, beat_process, crash_file
        )


@contextmanager
def own_stack(name: str, folder: Path, *, stripe: str, **settings: Any) -> Iterator[CrashStack]:
    """Run a crash stack on its own database and Valkey, and connect this process to them.

    Its workers process all due work in that database, so no other test may use it. `settings` are
    passed to `crash_stack`.
    """
    home = Path(os.environ["SARVEX_HOME"]) / name
    home.mkdir(exist_ok=True)
    with own_database(name) as database_url:
        redis_url = servers.start(home, kept=False, database=False).redis_url
        try:
            with crash_stack(
                folder, database_url=database_url, redis_url=redis_url, stripe=stripe, **settings
            ) as stack:
                yield stack
        finally:
            servers.stop(home)

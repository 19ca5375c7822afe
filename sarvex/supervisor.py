"""Keep the processes of `sarvex background` and `sarvex run` running, and stop them together."""

from __future__ import annotations

import gc
import multiprocessing
import os
import signal
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from threading import Event, Thread

import structlog

log = structlog.get_logger(__name__)

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT)
POLL_INTERVAL = 0.25  # seconds
RESTART_DELAY = 1.0  # seconds
STABLE_AFTER = 30.0  # seconds of running, after which earlier exits no longer count
MAX_EXITS = 5  # in a row


class Part(ABC):
    """A child process that can be started again."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.pid = 0  # 0 unless it has been started, and its exit is yet to be noticed
        self.starts_at = 0.0  # when it last started, or will start again
        self.exits = 0  # in a row

    @abstractmethod
    def start(self) -> int:
        """Start the process, and return its id."""

    @abstractmethod
    def exit_code(self) -> int | None:
        """Return None while the process runs."""

    @abstractmethod
    def kill(self) -> None:
        """Kill whatever is left of the process, and reap it."""

    @abstractmethod
    def report_exit(self, code: int) -> None: ...


class Supervisor:
    """Restarts a part that exits, until one keeps exiting."""

    def __init__(self, *, stop_timeout: float) -> None:
        self.parts: list[Part] = []
        self.is_stopping = False  # from then on, an exit is no crash
        self._stop_timeout = stop_timeout

    def start(self, part: Part) -> None:
        self.parts.append(part)
        self._keep_running(part)

    def restart_exited(self) -> bool:
        """Call this periodically. Returns False if a part has exited too often."""
        return all(map(self._keep_running, self.parts))

    def _keep_running(self, part: Part) -> bool:
        now = time.monotonic()
        if not part.pid:
            if now >= part.starts_at:
                part.pid, part.starts_at = part.start(), now
        elif (code := part.exit_code()) is not None and not self.is_stopping:
            part.kill()
            part.exits = 1 if now - part.starts_at > STABLE_AFTER else part.exits + 1
            part.pid, part.starts_at = 0, now + RESTART_DELAY
            part.report_exit(code)
        return part.exits < MAX_EXITS

    def stop(self, force: Event | None = None) -> list[Part]:
        """Send SIGTERM. Kill and return the parts that outlast the timeout or `force`."""
        started = [part for part in self.parts if part.pid]

        def running() -> list[Part]:
            return [part for part in started if part.exit_code() is None]

        for part in running():
            os.kill(part.pid, signal.SIGTERM)
        deadline = time.monotonic() + self._stop_timeout
        while running() and time.monotonic() < deadline and not (force and force.is_set()):
            time.sleep(0.02)
        late = running()
        for part in started:
            part.kill()
        self.parts.clear()
        return late


def run_forked(targets: Mapping[str, Callable[[], object]], *, stop_timeout: float) -> int:
    """Run each function in a forked process, until a signal comes or one keeps exiting.

    Returns the exit code: 0 only if a signal stopped them all within the timeout.
    """
    supervisor = Supervisor(stop_timeout=stop_timeout)

    def request_stop(*_: object) -> None:
        supervisor.is_stopping = True

    # Only this process keeps the write end open, so the children read EOF however it ends.
    lifeline = os.pipe()
    for number in STOP_SIGNALS:
        signal.signal(number, request_stop)
    gc.freeze()  # or a collection in a child would copy every shared page
    for name, target in targets.items():
        supervisor.start(_Fork(name, target, lifeline))
    while not supervisor.is_stopping and supervisor.restart_exited():
        time.sleep(POLL_INTERVAL)
    is_requested = supervisor.is_stopping
    late = supervisor.stop()
    for part in late:
        log.error("part_killed", part=part.name, timeout=stop_timeout)
    return 0 if is_requested and not late else 1


class _Fork(Part):
    """A function in a process that shares the loaded code, and that ends with its parent."""

    def __init__(self, name: str, target: Callable[[], object], lifeline: tuple[int, int]) -> None:
        super().__init__(name)
        self._target, self._lifeline = target, lifeline

    def start(self) -> int:
        self._process = multiprocessing.get_context("fork").Process(target=self._run)
        # Until the child has dropped our handlers, they would swallow its signals.
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        try:
            self._process.start()
        finally:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
        log.info("part_started", part=self.name, part_pid=self._process.pid)
        assert self._process.pid is not None, "it has been started"
        return self._process.pid

    def _run(self) -> None:
        reader, writer = self._lifeline
        os.close(writer)
        Thread(target=_exit_at_eof, args=[reader], name="lifeline", daemon=True).start()
        for number in STOP_SIGNALS:
            signal.signal(number, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
        self._target()

    def exit_code(self) -> int | None:
        return self._process.exitcode

    def kill(self) -> None:
        self._process.kill()
        self._process.join()
        self._process.close()

    def report_exit(self, code: int) -> None:
        log.error("part_exited", part=self.name, code=code, exits=self.exits)


def _exit_at_eof(descriptor: int) -> None:
    os.read(descriptor, 1)
    os._exit(1)

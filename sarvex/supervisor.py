"""Run functions in forked processes that share the loaded code, and that end with their parent."""

from __future__ import annotations

import gc
import multiprocessing
import os
import signal
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from multiprocessing.connection import wait
from multiprocessing.process import BaseProcess
from threading import Thread

import structlog

log = structlog.get_logger(__name__)

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT)
POLL_INTERVAL = 0.25  # seconds
RESTART_DELAY = 1.0  # seconds
STABLE_AFTER = 30.0  # seconds of running, after which earlier exits no longer count
MAX_EXITS = 5  # in a row


@dataclass
class _Child:
    name: str
    target: Callable[[], object]
    process: BaseProcess | None = None
    starts_at: float = 0.0  # when it last started, or will start again
    exits: int = 0


class Supervisor:
    """Restarts a child that exits, and stops all children on a signal or if one keeps exiting."""

    def __init__(self, parts: Mapping[str, Callable[[], object]], *, stop_timeout: float) -> None:
        self._children = [_Child(name, target) for name, target in parts.items()]
        self._stop_timeout = stop_timeout
        self._is_stopping = False

    def run(self) -> int:
        """Return the exit code: 0 only if a signal stopped all children within the timeout."""
        # Only this process keeps the write end open, so the children read EOF however it ends.
        self._lifeline = os.pipe()
        for number in STOP_SIGNALS:
            signal.signal(number, self._request_stop)
        gc.freeze()  # or a collection in a child would copy every shared page
        while not self._is_stopping and all(map(self._keep_running, self._children)):
            wait([process.sentinel for process in self._processes()], POLL_INTERVAL)
        is_requested = self._is_stopping
        return 0 if self._stop() and is_requested else 1

    def _request_stop(self, *_: object) -> None:
        self._is_stopping = True

    def _processes(self) -> list[BaseProcess]:
        return [child.process for child in self._children if child.process]

    def _keep_running(self, child: _Child) -> bool:
        """Start the child if it is due. Return False if it has exited too often."""
        now = time.monotonic()
        if child.process is None:
            if now >= child.starts_at:
                self._start(child)
        elif not child.process.is_alive() and not self._is_stopping:
            child.exits = 1 if now - child.starts_at > STABLE_AFTER else child.exits + 1
            log.error(
                "part_exited", part=child.name, code=child.process.exitcode, exits=child.exits
            )
            child.process.close()
            child.process, child.starts_at = None, now + RESTART_DELAY
        return child.exits < MAX_EXITS

    def _start(self, child: _Child) -> None:
        process = multiprocessing.get_context("fork").Process(target=self._run_child, args=[child])
        # Until the child has dropped our handlers, they would swallow its signals.
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        try:
            process.start()
        finally:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
        child.process, child.starts_at = process, time.monotonic()
        log.info("part_started", part=child.name, part_pid=process.pid)

    def _run_child(self, child: _Child) -> None:
        reader, writer = self._lifeline
        os.close(writer)
        Thread(target=_exit_at_eof, args=[reader], name="lifeline", daemon=True).start()
        for number in STOP_SIGNALS:
            signal.signal(number, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
        child.target()

    def _stop(self) -> bool:
        """Stop the children, and kill those that exceed the timeout. Return whether none did."""
        deadline, is_graceful = time.monotonic() + self._stop_timeout, True
        for process in self._processes():
            process.terminate()
        for child in self._children:
            if child.process:
                child.process.join(max(deadline - time.monotonic(), 0))
                if child.process.is_alive():
                    log.error("part_killed", part=child.name, timeout=self._stop_timeout)
                    child.process.kill()
                    child.process.join()
                    is_graceful = False
        return is_graceful


def _exit_at_eof(descriptor: int) -> None:
    os.read(descriptor, 1)
    os._exit(1)

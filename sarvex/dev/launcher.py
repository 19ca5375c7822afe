"""Run the development stack's commands, each with its log and in a process group of its own."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import tempfile
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sarvex.dev import liveness, logs
from sarvex.dev.console import print_status, show
from sarvex.dev.errors import DevError
from sarvex.dev.tether import tethered
from sarvex.supervisor import MAX_EXITS, Part, Supervisor

# Set in every child's environment, so that a killed supervisor's orphans can be found.
MARK = "SARVEX_STACK"
STOP_TIMEOUT = 15.0  # seconds for running requests and tasks to finish, before SIGKILL


@dataclass
class Launcher:
    environment: Mapping[str, str]
    folder: Path  # the working directory
    logs: Path
    ending: threading.Event  # set by a signal
    supervisor: Supervisor = field(default_factory=lambda: Supervisor(stop_timeout=STOP_TIMEOUT))

    def start(self, name: str, command: list[str], *, prints: bool = False) -> Part:
        """Start a supervised process. With `prints`, its output goes to the terminal."""
        part = _Program(name, command, self, prints=prints)
        self.supervisor.start(part)
        return part

    def stop(self, force: threading.Event | None = None) -> None:
        """Stop the supervised processes, and any children that have left their groups."""
        self.supervisor.stop(force)
        terminate_marked(self.environment[MARK])

    def spawn(
        self, command: list[str], output: int | None, errors: int | None, tether: signal.Signals
    ) -> subprocess.Popen[bytes]:
        """Start a command that gets the signal `tether` if this process dies."""
        try:
            return subprocess.Popen(
                command,
                cwd=self.folder,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=errors,
                start_new_session=True,
                preexec_fn=tethered(tether),
            )
        except OSError as error:
            raise DevError(f"{command[0]} cannot be started: {error.strerror}") from None

    def run(
        self,
        command: list[str],
        *,
        output: int | None = None,
        errors: int | None = None,
        on_poll: Callable[[], None] = lambda: None,
    ) -> int:
        """Run a command, and return its exit code.

        It prints to the terminal, or to the descriptors `output` and `errors`. `on_poll` is
        called repeatedly while it runs. A shutdown signal terminates it.
        """
        child = self.spawn(command, output, errors, signal.SIGKILL)
        try:
            while child.poll() is None and not self.ending.wait(0.05):
                on_poll()
        finally:
            child.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                child.wait(5.0)
            _kill_group(child)
        return child.returncode

    def check_output(self, command: list[str], *, purpose: str) -> str:
        """Run a command and return its output.

        Raises:
            DevError: the command failed. Its output is in the message, or has been printed.
        """
        log = self.logs / "setup.log"
        errors = logs.open_log(log)
        offset = log.stat().st_size
        try:
            with tempfile.TemporaryFile("w+", encoding="utf-8") as output:
                code = self.run(command, output=output.fileno(), errors=errors)
                output.seek(0)
                printed = output.read()
        finally:
            os.close(errors)
        if code != 0 and not self.ending.is_set():
            error_lines = logs.last_lines(log, since=offset, count=20) or printed.splitlines()[-20:]
            if len(error_lines) == 1:
                raise DevError(error_lines[0])
            for line in error_lines:
                show(f"    {line}")
            raise DevError(f"{purpose} failed: see the lines above, or {log}")
        return printed


class _Program(Part):
    def __init__(self, name: str, command: list[str], launcher: Launcher, *, prints: bool) -> None:
        super().__init__(name)
        self._command, self._launcher, self._prints = command, launcher, prints
        self._log = launcher.logs / f"{name}.log"

    def start(self) -> int:
        log = logs.open_log(self._log)
        self._log_offset = self._log.stat().st_size
        try:
            output = None if self._prints else log
            self._child = self._launcher.spawn(self._command, output, log, signal.SIGTERM)
        finally:
            os.close(log)
        return self._child.pid

    def exit_code(self) -> int | None:
        logs.trim(self._log)
        return self._child.poll()

    def kill(self) -> None:
        _kill_group(self._child)  # its children must not keep its port

    def report_exit(self, code: int) -> None:
        cause = f"exit code {code}" if code >= 0 else f"killed by {signal.Signals(-code).name}"
        again = "; it starts again" if self.exits < MAX_EXITS else ""
        print_status(f"{self.name} ended ({cause}){again}")
        for line in logs.last_lines(self._log, since=self._log_offset, count=10):
            show(f"    {self.name}: {line}")


def terminate_marked(stack: str) -> list[int]:
    """Stop every process that has the stack's `MARK`, and return their ids."""
    pids = liveness.pids_with_env(MARK, stack)
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
    for pid in pids:
        liveness.terminate(pid, (signal.SIGTERM, STOP_TIMEOUT), (signal.SIGKILL, 5.0))
    return pids


def _kill_group(child: subprocess.Popen[bytes]) -> None:
    """Kill a child's process group, and reap the child."""
    # For an empty group, Linux raises the first error and macOS the second.
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(child.pid, signal.SIGKILL)
    child.wait()

"""Start, restart and stop the development stack's processes."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sarvex.dev import liveness, logs
from sarvex.dev.console import print_status, show
from sarvex.dev.errors import DevError
from sarvex.dev.tether import tethered

# Set in every child's environment, so that a killed supervisor's orphans can be found.
MARK = "SARVEX_STACK"
STOP_TIMEOUT = 15.0  # seconds for running requests and tasks to finish, before SIGKILL
FIRST_BACKOFF, MAX_BACKOFF = 0.5, 30.0  # seconds before a crashed process is started again
STABLE_AFTER = 30.0  # seconds of uptime after which the crash count resets


@dataclass
class Process:
    """A Procfile entry and its current child process."""

    name: str
    command: list[str]
    log: Path
    prints: bool = False  # on the terminal, not into its log
    child: subprocess.Popen[bytes] | None = None
    log_offset: int = 0  # size of the log when the child started
    started: float = 0.0
    crashes: int = 0  # in a row
    due: float = 0.0  # when it may start again


@dataclass
class Supervisor:
    environment: Mapping[str, str]
    folder: Path  # the working directory
    logs: Path
    ending: threading.Event  # set by a signal
    processes: list[Process] = field(default_factory=list)

    def start(self, commands: Mapping[str, list[str]], *, prints: bool = False) -> None:
        """Start a process for each command. With `prints`, its output goes to the terminal."""
        for name, command in commands.items():
            process = Process(name, command, self.logs / f"{name}.log", prints)
            self.processes.append(process)
            self._spawn(process)

    def restart_exited(self) -> None:
        """Report and restart processes that have exited. Call this periodically."""
        for process in self.processes:
            logs.trim(process.log)
            if process.child is None:
                if time.monotonic() >= process.due:
                    self._spawn(process)
            elif process.child.poll() is not None:
                self._report_crash(process, process.child)

    def crashes(self) -> int:
        """Return the highest number of consecutive crashes of any process."""
        return max((process.crashes for process in self.processes), default=0)

    def stop(self, force_stop: threading.Event) -> None:
        """Stop every process and its children: SIGTERM first, and SIGKILL after a timeout."""
        children = [process.child for process in self.processes if process.child is not None]
        for child in children:
            _send(child, signal.SIGTERM)
        deadline = time.monotonic() + STOP_TIMEOUT
        while any(child.poll() is None for child in children):
            if time.monotonic() > deadline or force_stop.wait(0.02):
                break
        for child in children:
            _kill_group(child)
        self.processes.clear()
        terminate_marked(self.environment[MARK])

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
        child = subprocess.Popen(
            command,
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
            start_new_session=True,
            preexec_fn=tethered(signal.SIGKILL),
        )
        while child.poll() is None:
            if self.ending.wait(0.05):
                _send(child, signal.SIGTERM)
                _wait(child, 5.0)
            else:
                on_poll()
        _kill_group(child)
        return child.returncode

    def check_output(self, command: list[str], *, purpose: str) -> str:
        """Run a command and return its output.

        Raises:
            Refused: the command failed. Its output is in the message, or has been printed.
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

    def _spawn(self, process: Process) -> None:
        output = logs.open_log(process.log)
        process.log_offset = process.log.stat().st_size
        try:
            process.child = subprocess.Popen(
                process.command,
                cwd=self.folder,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=None if process.prints else output,
                stderr=output,
                start_new_session=True,
                preexec_fn=tethered(signal.SIGTERM),
            )
        except OSError as error:
            reason = f"{process.name}: {process.command[0]} cannot be started: {error.strerror}"
            raise DevError(reason) from None
        finally:
            os.close(output)
        process.started = time.monotonic()

    def _report_crash(self, process: Process, child: subprocess.Popen[bytes]) -> None:
        """Report a process's exit, and schedule its restart."""
        _kill_group(child)  # its children must not keep its port
        if time.monotonic() - process.started > STABLE_AFTER:
            process.crashes = 0
        delay = min(FIRST_BACKOFF * 2**process.crashes, MAX_BACKOFF)
        process.crashes += 1
        process.child, process.due = None, time.monotonic() + delay
        print_status(
            f"{process.name} ended ({_cause(child.returncode)}); it starts again in {delay:g} s"
        )
        for line in logs.last_lines(process.log, since=process.log_offset, count=10):
            show(f"    {process.name}: {line}")


def terminate_marked(stack: str) -> list[int]:
    """Stop every process that has the stack's `MARK`, and return their ids."""
    pids = liveness.pids_with_env(MARK, stack)
    for pid in pids:
        _signal(pid, signal.SIGTERM)
    for pid in pids:
        liveness.terminate(pid, (signal.SIGTERM, STOP_TIMEOUT), (signal.SIGKILL, 5.0))
    return pids


def _cause(code: int) -> str:
    return f"exit code {code}" if code >= 0 else f"killed by {signal.Signals(-code).name}"


def _send(child: subprocess.Popen[bytes], number: signal.Signals) -> None:
    if child.poll() is None:
        child.send_signal(number)


def _wait(child: subprocess.Popen[bytes], timeout: float) -> None:
    try:
        child.wait(timeout)
    except subprocess.TimeoutExpired:
        child.kill()


def _kill_group(child: subprocess.Popen[bytes]) -> None:
    """Kill a child's process group, and reap the child."""
    # For an empty group, Linux raises the first error and macOS the second.
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(child.pid, signal.SIGKILL)
    child.wait()


def _signal(pid: int, number: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)

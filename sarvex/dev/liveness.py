"""Find and stop processes. Process ids are reused, so an id alone identifies nothing."""

from __future__ import annotations

import contextlib
import os
import signal
import sys
import time
from pathlib import Path

import psutil


def is_alive(pid: int) -> bool:
    """Whether the process is running. A zombie is not."""
    try:
        return psutil.Process(pid).status() not in {psutil.STATUS_ZOMBIE, psutil.STATUS_DEAD}
    except psutil.NoSuchProcess:
        return False


def runs_in(pid: int, folder: Path) -> bool:
    """Whether the process is running with `folder` as its working directory."""
    try:
        if sys.platform == "linux":  # psutil confuses a deleted folder with its replacement
            working_folder = Path(f"/proc/{pid}/cwd").readlink()
        else:
            working_folder = Path(psutil.Process(pid).cwd())
    except OSError, psutil.Error:
        return False
    return working_folder == folder.resolve()


def workers_of(folder: Path) -> list[int]:
    """List the processes whose working directory is `folder`."""
    return [pid for pid in psutil.pids() if runs_in(pid, folder)]


def pids_with_env(name: str, value: str) -> list[int]:
    """List the other processes that were started with NAME=value in their environment."""
    return [
        process.pid
        for process in psutil.process_iter(["environ"])
        if process.pid != os.getpid() and (process.info["environ"] or {}).get(name) == value
    ]


def terminate(pid: int, *signals: tuple[signal.Signals, float]) -> None:
    """Send each signal in turn until the process exits.

    Each signal is paired with a timeout in seconds. A process that reuses the id gets no signal.
    """
    with contextlib.suppress(psutil.NoSuchProcess):
        process = psutil.Process(pid)
        for number, timeout in signals:
            process.send_signal(number)
            deadline = time.monotonic() + timeout
            while time.monotonic() < deadline:
                if not is_alive(pid):
                    return
                time.sleep(0.02)

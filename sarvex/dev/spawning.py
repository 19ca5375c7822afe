"""Run the servers' programs as their system user, with a log file and a clean environment."""

from __future__ import annotations

import os
import signal
import subprocess
from collections.abc import Sequence
from pathlib import Path

from sarvex.dev import logs
from sarvex.dev.account import Account
from sarvex.dev.errors import DevError
from sarvex.dev.tether import tethered

# Keep references, because Python warns when a running child's `Popen` is garbage-collected.
_children: list[subprocess.Popen[bytes]] = []


def environment() -> dict[str, str]:
    """Return a minimal environment, so that the caller's PGPORT or PGDATA has no effect."""
    return {"PATH": os.environ.get("PATH", os.defpath), "LC_ALL": "C", "TZ": "UTC"}


def start(
    command: Sequence[str | Path],
    account: Account,
    log: Path,
    *,
    parent_death_signal: signal.Signals | None,
) -> subprocess.Popen[bytes]:
    """Start a server in its own session, so that it does not receive the terminal's Ctrl-C."""
    output = logs.open_log(log)
    try:
        child = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            env=environment(),
            start_new_session=True,
            preexec_fn=tethered(parent_death_signal) if parent_death_signal else None,
            **account.spawn_arguments(),
        )
    finally:
        os.close(output)
    _children[:] = [process for process in _children if process.poll() is None]
    _children.append(child)
    return child


def run(command: Sequence[str | Path], account: Account, log: Path, *, failure: str) -> None:
    """Run a program and wait for it to exit.

    Raises:
        Refused: the program failed. The message has the end of its output.
    """
    result = subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env=environment(),
        text=True,
        check=False,
        start_new_session=True,
        **account.spawn_arguments(),
    )
    output = logs.open_log(log)
    with os.fdopen(output, "w", encoding="utf-8") as file:
        file.write(result.stdout)
    if result.returncode != 0:
        raise DevError(
            f"{failure}: {(result.stdout.splitlines() or ['no output'])[-1]} (see {log})"
        )


def reap_exited() -> None:
    """Reap the servers that have exited."""
    for child in _children:
        child.poll()
    _children[:] = [process for process in _children if process.returncode is None]

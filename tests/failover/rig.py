"""The processes, ports and files of one failover run."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from string import Template
from typing import TypeVar

import psutil

from sarvex.dev import liveness, spawning
from sarvex.dev.errors import DevError
from sarvex.dev.ports import port_for
from sarvex.dev.server_paths import server_paths
from sarvex.dev.servers import CHECKOUT
from sarvex.dev.tether import tethered

T = TypeVar("T")

HOST = "127.0.0.1"
TEMPLATES = CHECKOUT / "docs" / "scaling"
TIMEOUT = 240.0  # seconds; only a hang takes this long, even on a busy machine


class Failed(Exception):
    """The run cannot continue."""


def program(name: str) -> str:
    if path := shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin"):
        return path
    raise DevError(f"{name} is not installed: run make failover")


def freeze(*pids: int) -> list[psutil.Process]:
    """Stop processes and their descendants, parents first so that none forks unseen."""
    frozen = [psutil.Process(pid) for pid in pids]
    for process in frozen:
        with suppress(psutil.NoSuchProcess):
            process.suspend()
            frozen += process.children()
    return frozen


def signal_all(processes: Sequence[psutil.Process], number: signal.Signals) -> None:
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            process.send_signal(number)


class Rig:
    """Starts processes by name. Call `start` from the main thread: they end with their starter."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.places = server_paths(home)
        self._ports: dict[str, int] = {}
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def port(self, name: str) -> int:
        if name not in self._ports:
            self._ports[name] = port_for(self.home, name)
        return self._ports[name]

    def log(self, name: str) -> Path:
        return self.places.logs / f"{name}.log"

    def server_folder(self, name: str) -> Path:
        """Create a folder that only the servers' account can read."""
        folder = self.places.root / name
        folder.mkdir(mode=0o700)
        self.places.account.own(folder)
        return folder

    def configure(self, folder: Path, template: str, **values: object) -> Path:
        """Fill in one of the documented configuration files."""
        text = Template((TEMPLATES / template).read_text("utf-8")).substitute(values, folder=folder)
        return self.write(folder / template, text)

    def write(self, path: Path, text: str) -> Path:
        path.write_text(text, encoding="utf-8")
        self.places.account.own(path)
        return path

    def start_server(self, name: str, *command: str | Path) -> None:
        """Start a program as the servers' account, with none of the caller's settings."""
        self._processes[name] = spawning.start(
            command, self.places.account, self.log(name), parent_death_signal=signal.SIGTERM
        )

    def start(self, name: str, *command: str, cwd: Path, env: dict[str, str]) -> None:
        with self.log(name).open("ab") as log:
            self._processes[name] = subprocess.Popen(
                command,
                cwd=cwd,
                env=env,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                preexec_fn=tethered(signal.SIGTERM),
            )

    def pid(self, name: str) -> int:
        return self._processes[name].pid

    def reap(self, name: str) -> None:
        """Forget a process that was killed on purpose."""
        self._processes.pop(name).wait()

    def require_running(self) -> None:
        for name, process in self._processes.items():
            if process.poll() is not None:
                raise Failed(f"{name} exited with status {process.returncode}")

    def wait_for(self, description: str, condition: Callable[[], T | None]) -> T:
        """Return the condition's first true value. Fail as soon as a process exits by itself."""
        deadline = time.monotonic() + TIMEOUT
        while not (value := condition()):
            self.require_running()
            if time.monotonic() > deadline:
                raise Failed(f"timed out waiting for {description}")
            time.sleep(0.2)
        return value

    def hold(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.wait_for("a pause", lambda: time.monotonic() >= end)

    def stop(self) -> None:
        """End every process, and delete the servers' data. The logs stay."""
        while self._processes:
            _, process = self._processes.popitem()
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        # PostgreSQL has left Patroni's process group. SIGQUIT lets it release its shared memory.
        for folder in self.places.root.glob("*/data"):
            for pid in liveness.workers_of(folder):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGCONT)
            for pid in liveness.workers_of(folder):
                liveness.terminate(pid, (signal.SIGQUIT, 5.0), (signal.SIGKILL, 5.0))
        shutil.rmtree(self.places.root, ignore_errors=True)


@contextmanager
def uninterrupted() -> Iterator[None]:
    """Ignore a second Ctrl-C, which would leave processes behind."""
    numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    handlers = {number: signal.signal(number, signal.SIG_IGN) for number in numbers}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)

"""One embedded Valkey, the Redis-compatible server: replay cache and Celery's broker."""

from __future__ import annotations

import json
import secrets
import signal
import socket
import time
from dataclasses import dataclass
from pathlib import Path

from sarvex.dev import liveness, spawning
from sarvex.dev.errors import DevError
from sarvex.dev.ports import port_for
from sarvex.dev.programs import valkey_program
from sarvex.dev.server_paths import ServerPaths

START_TIMEOUT = 300.0


@dataclass(frozen=True)
class RunningValkey:
    pid: int
    port: int
    password: str


def running(places: ServerPaths) -> RunningValkey | None:
    """Return this home's running server, if it accepts the saved password."""
    settings = _settings(places)
    if not settings:
        return None
    for pid in liveness.workers_of(places.valkey_data):
        server = RunningValkey(pid, int(settings["port"]), settings["requirepass"])
        if _responds(server):
            return server
    return None


def start(places: ServerPaths, *, tethered: bool) -> RunningValkey:
    """Start the server and wait until it responds. Its data needs no persistence.

    Raises:
        Refused: it does not start.
    """
    if running_server := running(places):
        return running_server
    stop(places)  # in case one is running but unresponsive
    places.valkey_data.mkdir(mode=0o700, exist_ok=True)
    places.account.own(places.valkey_data)
    program = valkey_program(places)
    deadline = time.monotonic() + START_TIMEOUT
    while time.monotonic() < deadline:
        port = port_for(places.home, "valkey")
        # Keep the password across restarts, so that clients can reconnect.
        password = _settings(places).get("requirepass") or secrets.token_urlsafe(24)
        child = spawning.start(
            [program, _configuration(places, port, password)],
            places.account,
            _log(places),
            parent_death_signal=signal.SIGTERM if tethered else None,
        )
        server = RunningValkey(child.pid, port, password)
        while child.poll() is None and time.monotonic() < deadline:
            if _responds(server):
                return server
            time.sleep(0.02)
        time.sleep(0.1)  # it exited, probably because of a port conflict
    raise DevError(f"Valkey failed to start: see {_log(places)}")


def stop(places: ServerPaths) -> None:
    """Stop every server that uses this home's folder."""
    for pid in liveness.workers_of(places.valkey_data):
        liveness.terminate(pid, (signal.SIGTERM, 5.0), (signal.SIGKILL, 5.0))


def url(server: RunningValkey) -> str:
    return f"redis://:{server.password}@127.0.0.1:{server.port}/0"


def _configuration(paths: ServerPaths, port: int, password: str) -> Path:
    """Write a private configuration file. A command line would expose the password."""
    path = paths.valkey_data / "valkey.conf"
    settings = {
        "dir": json.dumps(str(paths.valkey_data), ensure_ascii=False),  # quoted, for spaces
        "bind": "127.0.0.1",
        "port": str(port),
        "requirepass": password,
        "databases": "64",  # one for each parallel test process
        "maxmemory-policy": "noeviction",  # a full broker must fail, and not drop tasks
        "save": '""',
        "appendonly": "no",
        "daemonize": "no",
        "hz": "1",  # less housekeeping, since the server is mostly idle
    }
    path.unlink(missing_ok=True)
    path.touch(mode=0o600)
    lines = (f"{name} {value}\n" for name, value in settings.items())
    path.write_text("".join(lines), encoding="utf-8")
    paths.account.own(path)
    return path


def _settings(paths: ServerPaths) -> dict[str, str]:
    """Read the configuration file of the last start."""
    try:
        lines = (paths.valkey_data / "valkey.conf").read_text("utf-8").splitlines()
    except FileNotFoundError:
        return {}
    return dict(line.split(" ", 1) for line in lines)


def _responds(server: RunningValkey) -> bool:
    """Whether the server responds to PING. Another home's server would reject the password."""
    try:
        with socket.create_connection(("127.0.0.1", server.port), timeout=2.0) as connection:
            connection.sendall(f"AUTH {server.password}\r\nPING\r\n".encode("ascii"))
            with connection.makefile("rb") as replies:
                return replies.readline() == b"+OK\r\n" and replies.readline() == b"+PONG\r\n"
    except OSError:
        return False


def _log(paths: ServerPaths) -> Path:
    return paths.logs / "valkey.log"

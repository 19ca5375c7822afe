"""Assign loopback ports to a home. It keeps them across restarts while they are free."""

from __future__ import annotations

import hashlib
import http.client
import json
import socket
from pathlib import Path

from sarvex.dev.errors import DevError
from sarvex.dev.private import write_private

# Above the commonly used ports and below the ephemeral range (from 32768 on Linux), so that a port
# is likely to be free after a restart.
FIRST, LAST = 20_000, 29_999


def is_ready(port: int, path: str) -> bool:
    """Whether the server on this loopback port returns 200 for the path."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET", path)
        return connection.getresponse().status == 200
    except OSError, http.client.HTTPException:
        return False
    finally:
        connection.close()


def is_free(port: int) -> bool:
    """Whether a server could listen on this loopback port now."""
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def reserve(port: int) -> socket.socket:
    """Reserve a port for the web server while the returned socket is open.

    The web server sets SO_REUSEPORT, so two stacks could start on one port and get each other's
    requests. A bound socket that does not listen accepts no connections, but makes the next
    `reserve` fail.

    Raises:
        Refused: the port is unavailable.
    """
    if not is_free(port):
        raise DevError(f"port {port} is in use: set PORT to another one")
    reservation = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    try:
        reservation.bind(("127.0.0.1", port))
    except OSError as error:
        reservation.close()
        raise DevError(f"port {port} cannot be used: {error.strerror}") from None
    return reservation


def port_for(home: Path, name: str) -> int:
    """Return the port of `name` in this home, choosing another one only when it is taken."""
    path = home / "ports.json"
    try:
        ports: dict[str, int] = json.loads(path.read_text("utf-8"))
    except OSError, ValueError:
        ports = {}
    if name in ports and is_free(ports[name]):
        return ports[name]
    size = LAST - FIRST + 1
    start = int.from_bytes(hashlib.sha256(f"{home}\0{name}".encode()).digest()[:4]) % size
    for step in range(size):
        port = FIRST + (start + step) % size
        if port not in ports.values() and is_free(port):
            write_private(path, json.dumps({**ports, name: port}))
            return port
    raise DevError(f"no free port between {FIRST} and {LAST} for {name}")

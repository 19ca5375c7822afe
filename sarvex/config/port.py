"""Keep two web servers off one port. granian sets SO_REUSEPORT, so the kernel would allow both."""

from __future__ import annotations

import errno
import socket
import sys
import time
from contextlib import suppress

_LOOPBACK = {"0.0.0.0": "127.0.0.1", "::": "::1"}  # noqa: S104


def claim_port(host: str, port: int, *, wait: float, share: bool = False) -> socket.socket:
    """Return a socket that marks the port as taken while it is open, also across `exec`.

    A server that is shutting down gets `wait` seconds to release the port; then this exits.
    """
    host = _LOOPBACK.get(host, host)
    marker = socket.socket(socket.AF_UNIX)
    marker.set_inheritable(True)
    if _take(marker, host, port):
        return marker
    in_use = f"sarvex web: {host}:{port} is in use by another server"
    if share:
        print(f"{in_use}: sharing it", file=sys.stderr)
        return marker
    print(f"{in_use}: waiting up to {wait:g} seconds for it to stop", file=sys.stderr)
    deadline = time.monotonic() + wait
    with suppress(KeyboardInterrupt):
        while time.monotonic() < deadline:
            time.sleep(0.1)
            if _take(marker, host, port):
                return marker
    marker.close()
    sys.exit(f"{in_use}: stop it, choose another --port, or pass --share-port to run both")


def _take(marker: socket.socket, host: str, port: int) -> bool:
    if _accepts_connections(host, port):
        return False
    if sys.platform == "linux":
        # An abstract address covers the seconds in which a starting server does not listen yet.
        try:
            marker.bind(f"\0sarvex-web-{host}:{port}")
        except OSError as error:
            return error.errno != errno.EADDRINUSE
    return True


def _accepts_connections(host: str, port: int) -> bool:
    """Connect, because a trial bind would also fail on the port that `sarvex run` reserves."""
    try:
        socket.create_connection((host, port), timeout=1).close()
    except OSError:
        return False
    return True

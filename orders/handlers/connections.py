"""Connections through which nothing arrives too late, and which nobody holds for longer than meant.

Finding a host's address has no time-out of its own, and a process may be frozen at any moment.
A connection that stands only after the request's deadline is given up before its first byte is
sent, and what was given up while it was on its way is not delivered later: whoever has meanwhile
concluded that nothing was sent stays right.

The limit on a response is for all of it: a socket's own time-out begins anew with every byte. A
response that was cut off says nothing about the money.
"""

from __future__ import annotations

import io
import math
import socket
import struct
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Any

import urllib3
from django.conf import settings
from requests.utils import (
    get_auth_from_url,
    get_environ_proxies,
    prepend_scheme_if_needed,
    select_proxy,
)
from urllib3.connection import HTTPConnection, HTTPSConnection
from urllib3.connectionpool import HTTPConnectionPool, HTTPSConnectionPool

from orders.base.http_responses import FinalResponse

# The gateways of the large clouds forget a connection that was idle for 240 s and more.
FRESH = 30.0  # seconds

# Connections that are kept to one address; more are made when they are needed, and closed again.
MOST_KEPT = 256

_CONNECT_NOTE = "Raised while connecting: no byte of the request was sent."
_of_thread = threading.local()


class ConnectedTooLate(urllib3.exceptions.ConnectTimeoutError):
    """The connection stood only after the deadline; nothing was sent through it."""


class ResponseTooLong(OSError):
    """A server sends more than anybody wants to read of its response."""


@contextmanager
def begun_within(limit: timedelta) -> Iterator[None]:
    """Give up what this thread begins to send later than that from now."""
    _of_thread.until = time.monotonic() + limit.total_seconds()
    try:
        yield
    finally:
        _of_thread.until = None


@contextmanager
def answer_within(seconds: float, *, most: float = math.inf) -> Iterator[None]:
    """Give up every response to this thread that has not arrived as a whole by then.

    And one of which more than `most` bytes were read: headers have no end that a server must keep.
    """
    _of_thread.response_until, _of_thread.response_most = time.monotonic() + seconds, most
    try:
        yield
    finally:
        _of_thread.response_until = None


def failed_to_connect(error: BaseException) -> bool:
    """Whether an error came from TCP setup, a proxy's CONNECT or the TLS handshake."""
    return _CONNECT_NOTE in getattr(error, "__notes__", ())


def socket_options() -> list[tuple[int, int, int | bytes]]:
    """Return what keeps the kernel from delivering a request whose sender has given it up.

    By itself it goes on sending what was lost on the way for many minutes, also after the socket
    was closed or its process has died, and a request would arrive that counts as never sent.
    Closing now throws away what is not delivered (SO_LINGER of 0 s, socket(7)), and so does the
    kernel once nothing was acknowledged for as long as an answer is waited for (TCP_USER_TIMEOUT,
    RFC 5482; Linux only).
    """
    options: list[tuple[int, int, int | bytes]] = [
        (socket.IPPROTO_TCP, socket.TCP_NODELAY, 1),
        (socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)),
    ]
    if hasattr(socket, "TCP_USER_TIMEOUT"):
        patience = int(settings.SARVEX_PROVIDER_TIMEOUT.total_seconds() * 1000)
        options.append((socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, patience))
    return options


class _ReadUntil(io.RawIOBase):
    """What a socket receives until a moment, by `time.monotonic`; later reads time out."""

    def __init__(
        self, raw: io.RawIOBase, connected: socket.socket, *, until: float, most: float
    ) -> None:
        self._raw, self._socket, self._until, self._left = raw, connected, until, most

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        """Wait for the next bytes, for as long as is left."""
        left = self._until - time.monotonic()
        if left <= 0:
            raise TimeoutError("the response did not end in time")
        if self._left <= 0:
            raise ResponseTooLong("more was sent than is read of a response")
        self._socket.settimeout(left)
        count: int | None = self._raw.readinto(buffer)
        self._left -= count or 0
        return count

    def close(self) -> None:
        """Give the socket back."""
        self._raw.close()
        super().close()


class _PunctualResponse(FinalResponse):
    """A response whose status, headers and body all arrive before the thread's deadline."""

    def __init__(self, sock: Any, *args: Any, **kwargs: Any) -> None:
        super().__init__(sock, *args, **kwargs)
        until = getattr(_of_thread, "response_until", None)
        if until is not None:
            most = _of_thread.response_most
            raw = _ReadUntil(self.fp.detach(), sock, until=until, most=most)
            self.fp = io.BufferedReader(raw)


class _PunctualHttp(HTTPConnection):
    """A connection that begins nothing too late, and is not used again after a long rest."""

    # Reads what a proxy answers to CONNECT, too.
    response_class = _PunctualResponse
    _used_at = 0.0

    @property
    def is_connected(self) -> bool:
        """Whether it can be used; the pool makes another one in the place of one that cannot.

        Gateways on the way forget idle connections without a word, and what is then sent through
        them is lost: nobody can tell whether it arrived.
        """
        return super().is_connected and time.monotonic() - self._used_at <= FRESH

    def connect(self) -> None:
        """Connect, and mark a failure: urllib3 reports a handshake timeout as a read timeout."""
        try:
            super().connect()
        except Exception as error:
            error.add_note(_CONNECT_NOTE)
            raise

    def putrequest(self, *args: Any, **kwargs: Any) -> None:
        """Begin a request, unless it is too late for it."""
        if self.sock is None:
            self.connect()
        self._used_at = time.monotonic()
        deadlines = (getattr(_of_thread, name, None) for name in ("until", "response_until"))
        if any(until is not None and self._used_at > until for until in deadlines):
            raise ConnectedTooLate("connected after the deadline; nothing was sent")
        super().putrequest(*args, **kwargs)


class _PunctualHttps(_PunctualHttp, HTTPSConnection):
    """The same over TLS."""


class _PunctualHttpPool(HTTPConnectionPool):
    ConnectionCls = _PunctualHttp


class _PunctualHttpsPool(HTTPSConnectionPool):
    ConnectionCls = _PunctualHttps


POOLS = {"http": _PunctualHttpPool, "https": _PunctualHttpsPool}


def punctual_pools(address: str, *, ca_bundle: str) -> urllib3.PoolManager:
    """Return such connections to one address, for all threads.

    The environment's proxies are read once, and no `.netrc`: that could replace a key.
    """
    options: dict[str, Any] = {
        "maxsize": MOST_KEPT,
        "socket_options": socket_options(),
        "cert_reqs": "CERT_REQUIRED",
        "ca_certs": ca_bundle,
    }
    pools: urllib3.PoolManager
    if proxy := proxy_to(address):
        user, password = get_auth_from_url(proxy)
        headers = urllib3.make_headers(proxy_basic_auth=f"{user}:{password}") if user else None
        pools = urllib3.ProxyManager(proxy, proxy_headers=headers, **options)
    else:
        pools = urllib3.PoolManager(**options)
    pools.pool_classes_by_scheme = POOLS
    return pools


def proxy_to(address: str) -> str:
    """Return the proxy that the environment names for an address, or nothing.

    SOCKS is not spoken; a system check says so.
    """
    proxy = select_proxy(address, get_environ_proxies(address))
    return str(prepend_scheme_if_needed(proxy, "http")) if proxy else ""  # type: ignore[no-untyped-call]

"""HTTP connections that enforce send and response deadlines.

DNS resolution has no timeout, and a process can be suspended at any time. A connection established
after the request's deadline is therefore abandoned before any byte is sent, and undelivered data is
discarded. This keeps a request from arriving after recovery has marked it as not sent.

The response deadline covers the whole response, whereas a socket timeout restarts with every byte.
A truncated response leaves the operation's outcome unknown.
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
from http import HTTPStatus
from http.client import HTTPResponse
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

# Maximum idle time. The large cloud providers' gateways drop connections idle for 240 s or more.
MAX_IDLE_TIME = 30.0  # seconds

# Pool size per host. Extra connections are opened on demand and closed after use.
MAX_POOL_SIZE = 256

_CONNECT_NOTE = "Raised while connecting: no byte of the request was sent."
_thread_local = threading.local()


class FinalResponse(HTTPResponse):
    """Skips every interim response, such as 103 (RFC 9110, 15.2). Python skips only 100."""

    def _read_status(self) -> tuple[str, int, str]:
        version, status, reason = super()._read_status()  # type: ignore[misc]
        is_interim = HTTPStatus.SWITCHING_PROTOCOLS < status < HTTPStatus.OK
        return version, HTTPStatus.CONTINUE if is_interim else status, reason


class ConnectedTooLate(urllib3.exceptions.ConnectTimeoutError):
    """The connection was established after the deadline, so nothing was sent."""


class ResponseTooLong(OSError):
    """The response exceeds the size limit."""


@contextmanager
def send_deadline(limit: timedelta) -> Iterator[None]:
    """Abort any request in this block that has not started sending within `limit`."""
    _thread_local.until = time.monotonic() + limit.total_seconds()
    try:
        yield
    finally:
        _thread_local.until = None


@contextmanager
def response_deadline(seconds: float, *, max_bytes: float = math.inf) -> Iterator[None]:
    """Abort any response in this block that is not complete within `seconds`.

    `max_bytes` limits each response's size. It includes headers, which can be unbounded too.
    """
    _thread_local.response_until, _thread_local.max_bytes = time.monotonic() + seconds, max_bytes
    try:
        yield
    finally:
        _thread_local.response_until = None


def failed_to_connect(error: BaseException) -> bool:
    """Whether an error came from TCP setup, a proxy's CONNECT or the TLS handshake."""
    return _CONNECT_NOTE in getattr(error, "__notes__", ())


def socket_options() -> list[tuple[int, int, int | bytes]]:
    """Return socket options that stop the kernel from delivering an abandoned request.

    By default, the kernel retransmits for many minutes, even after the socket is closed or the
    process has died. A request recorded as not sent could then still arrive. SO_LINGER of 0 s
    (socket(7)) discards undelivered data on close. TCP_USER_TIMEOUT (RFC 5482; Linux only) discards
    data that stays unacknowledged for the provider timeout.
    """
    options: list[tuple[int, int, int | bytes]] = [
        (socket.IPPROTO_TCP, socket.TCP_NODELAY, 1),
        (socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)),
    ]
    if hasattr(socket, "TCP_USER_TIMEOUT"):
        timeout_ms = int(settings.SARVEX_PROVIDER_TIMEOUT.total_seconds() * 1000)
        options.append((socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, timeout_ms))
    return options


class _DeadlineReader(io.RawIOBase):
    """A socket reader with a size limit and a `time.monotonic` deadline."""

    def __init__(
        self, raw: io.RawIOBase, sock: socket.socket, *, deadline: float, max_bytes: float
    ) -> None:
        self._raw, self._socket, self._deadline, self._bytes_left = raw, sock, deadline, max_bytes

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        seconds_left = self._deadline - time.monotonic()
        if seconds_left <= 0:
            raise TimeoutError("the response did not end in time")
        if self._bytes_left <= 0:
            raise ResponseTooLong("the response exceeds the size limit")
        self._socket.settimeout(seconds_left)
        count: int | None = self._raw.readinto(buffer)
        self._bytes_left -= count or 0
        return count

    def close(self) -> None:
        self._raw.close()
        super().close()


class _DeadlineResponse(FinalResponse):
    """A response whose status, headers and body all arrive before the thread's deadline."""

    def __init__(self, sock: Any, *args: Any, **kwargs: Any) -> None:
        super().__init__(sock, *args, **kwargs)
        deadline = getattr(_thread_local, "response_until", None)
        if deadline is not None:
            max_bytes = _thread_local.max_bytes
            raw = _DeadlineReader(self.fp.detach(), sock, deadline=deadline, max_bytes=max_bytes)
            self.fp = io.BufferedReader(raw)


class _DeadlineHttp(HTTPConnection):
    """A connection that enforces the send deadline and is not reused after a long idle time."""

    # Also applies to a proxy's CONNECT response.
    response_class = _DeadlineResponse
    _used_at = 0.0

    @property
    def is_connected(self) -> bool:
        """Whether the connection can be reused. If not, the pool reconnects.

        Gateways drop idle connections silently, and a request sent on one has an unknown outcome.
        """
        return super().is_connected and time.monotonic() - self._used_at <= MAX_IDLE_TIME

    def connect(self) -> None:
        """Connect, and mark a failure: urllib3 reports a handshake timeout as a read timeout."""
        try:
            super().connect()
        except Exception as error:
            error.add_note(_CONNECT_NOTE)
            raise

    def putrequest(self, *args: Any, **kwargs: Any) -> None:
        """Start a request. Raises `ConnectedTooLate` after the deadline."""
        if self.sock is None:
            self.connect()
        self._used_at = time.monotonic()
        deadlines = (getattr(_thread_local, name, None) for name in ("until", "response_until"))
        if any(deadline is not None and self._used_at > deadline for deadline in deadlines):
            raise ConnectedTooLate("connected after the deadline; nothing was sent")
        super().putrequest(*args, **kwargs)


class _DeadlineHttps(_DeadlineHttp, HTTPSConnection):
    """The TLS variant of `_DeadlineHttp`."""


class _DeadlineHttpPool(HTTPConnectionPool):
    ConnectionCls = _DeadlineHttp


class _DeadlineHttpsPool(HTTPSConnectionPool):
    ConnectionCls = _DeadlineHttps


POOLS = {"http": _DeadlineHttpPool, "https": _DeadlineHttpsPool}


def deadline_pools(url: str, *, ca_bundle: str) -> urllib3.PoolManager:
    """Return a thread-safe pool of deadline-aware connections for a base URL.

    Proxy settings are read from the environment once. `.netrc` is ignored, because it could replace
    the API key.
    """
    options: dict[str, Any] = {
        "maxsize": MAX_POOL_SIZE,
        "socket_options": socket_options(),
        "cert_reqs": "CERT_REQUIRED",
        "ca_certs": ca_bundle,
    }
    pools: urllib3.PoolManager
    if proxy := proxy_to(url):
        user, password = get_auth_from_url(proxy)
        headers = urllib3.make_headers(proxy_basic_auth=f"{user}:{password}") if user else None
        pools = urllib3.ProxyManager(proxy, proxy_headers=headers, **options)
    else:
        pools = urllib3.PoolManager(**options)
    pools.pool_classes_by_scheme = POOLS
    return pools


def proxy_to(url: str) -> str:
    """Return the environment's proxy for a URL, or "" if there is none.

    SOCKS proxies are unsupported, which a system check reports.
    """
    proxy = select_proxy(url, get_environ_proxies(url))
    return str(prepend_scheme_if_needed(proxy, "http")) if proxy else ""  # type: ignore[no-untyped-call]

"""One HTTP request to a merchant's URL: to a checked address, within a time and size limit."""

from __future__ import annotations

import socket
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache, partial
from typing import Any

import certifi
import urllib3
from urllib3.exceptions import ConnectTimeoutError, HTTPError, NewConnectionError, SSLError
from urllib3.util import Url

from orders.handlers.connections import POOLS, failed_to_connect, response_deadline, socket_options
from orders.outbound.address_guard import (
    AddressRejected,
    addresses_of,
    checked_url,
    host_of,
    port_of,
)

CONNECT_TIMEOUT = 5.0  # seconds, for each address of the host
MAX_ADDRESSES = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class Response:
    """Header names are case-insensitive."""

    status: int
    headers: Mapping[str, str]
    body: bytes


class RequestFailed(Exception):
    """There was no complete response. The message is for the merchant."""

    def __init__(self, failure: Exception, *, timeout: float) -> None:
        super().__init__(_reason(failure, timeout))
        is_unsent = isinstance(failure, AddressRejected | socket.gaierror | ConnectTimeoutError)
        chain = (failure, failure.__cause__, *failure.args)
        self.may_have_arrived = not is_unsent and not any(
            isinstance(error, BaseException) and failed_to_connect(error) for error in chain
        )


def request(
    method: str,
    url: str,
    *,
    headers: Mapping[str, str],
    body: bytes | None,
    timeout: float,
    max_bytes: int,
    read: int | None = None,
    discard_unsent: bool = False,
) -> Response:
    """Send a request once. Redirects are not followed, and proxies are not used.

    `timeout` and `max_bytes` cover the whole response, including its headers. With `read`, only
    that many bytes of the body are read. `discard_unsent` keeps the kernel from delivering the
    request after it was abandoned.

    Raises:
        RequestFailed
    """
    try:
        with response_deadline(timeout, max_bytes=max_bytes):
            parts = checked_url(url)
            options = {"socket_options": socket_options()} if discard_unsent else {}
            send = partial(_send, method, parts, headers, body, options, timeout=timeout, read=read)
            *others, last = addresses_of(parts)[:MAX_ADDRESSES]
            for address in others:
                try:
                    return send(address=address)
                except NewConnectionError, ConnectTimeoutError:
                    continue
            return send(address=last)
    except (AddressRejected, OSError, HTTPError) as failure:
        raise RequestFailed(failure, timeout=timeout) from failure


def _send(
    method: str,
    url: Url,
    headers: Mapping[str, str],
    body: bytes | None,
    options: dict[str, Any],
    *,
    address: str,
    timeout: float,
    read: int | None,
) -> Response:
    if url.scheme == "https":
        options = options | {"ssl_context": _tls(), "server_hostname": host_of(url)}
    with POOLS[url.scheme or ""](address, port_of(url), **options) as connections:
        response = connections.urlopen(
            method,
            url.request_uri,
            body=body,
            headers={**headers, "Host": url.netloc or "", "Connection": "close"},
            timeout=urllib3.Timeout(connect=min(CONNECT_TIMEOUT, timeout), read=timeout),
            retries=False,
            redirect=False,
            assert_same_host=False,
            preload_content=False,
            decode_content=False,
        )
        return Response(status=response.status, headers=response.headers, body=response.read(read))


@cache
def _tls() -> ssl.SSLContext:
    """Return a shared context: loading CA certificates takes longer than connecting."""
    context = ssl.create_default_context(cafile=certifi.where())
    context.load_default_certs()  # adds the system's certificates and SSL_CERT_FILE
    return context


def _reason(failure: Exception, timeout: float) -> str:
    if isinstance(failure, AddressRejected):
        return f"The URL is not allowed. {failure}"
    if isinstance(failure, socket.gaierror):
        return "The hostname could not be resolved."
    if isinstance(failure, SSLError):
        return f"TLS failed: {failure}"[:200]
    if isinstance(failure, NewConnectionError):  # which urllib3 counts as a timeout
        return "The connection failed."
    if isinstance(failure, TimeoutError | urllib3.exceptions.TimeoutError):
        return f"No complete response within {round(timeout, 1):g} s."
    return "The connection was interrupted, or the response was too large."

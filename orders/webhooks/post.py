"""Send one webhook: one POST to a checked address, and no more patience than for `TIMEOUT`."""

from __future__ import annotations

import socket
import ssl
import time
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache

import certifi
import urllib3
from urllib3.exceptions import ConnectTimeoutError, HTTPError, NewConnectionError, SSLError
from urllib3.util import Url

from orders.handlers.connections import POOLS, answer_within
from orders.models.webhooks import is_success
from orders.webhooks.address_guard import (
    AddressRefused,
    addresses_of,
    checked_url,
    host_of,
    port_of,
)

TIMEOUT = 15.0  # seconds, for the whole answer
CONNECT_TIMEOUT = 5.0  # for each address of the host
MOST_ADDRESSES = 3  # of the host that are tried
MOST_READ = 1024  # bytes of the answer's body, for the log
MOST_SENT = 65_536  # bytes that are received before that, with all headers


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """What an endpoint answered, or, without a `status`, why there was no whole answer."""

    status: int | None = None
    body: str = ""
    error: str = ""
    duration_ms: int

    @property
    def is_delivered(self) -> bool:
        """Whether the endpoint says that it has the event."""
        return is_success(self.status)


def post(url: str, body: bytes, headers: Mapping[str, str]) -> Outcome:
    """Send a body to a URL, once. Redirects are not followed, and proxies are not used."""
    began = time.monotonic()
    status, text, error = None, b"", ""
    try:
        with answer_within(TIMEOUT, most=MOST_SENT):
            status, text = _post(checked_url(url), body, headers)
    except (AddressRefused, OSError, HTTPError) as failure:
        error = _reason(failure)
    return Outcome(
        status=status,
        body=text.decode("utf-8", "replace").replace("\0", "\ufffd"),
        error=error,
        duration_ms=round((time.monotonic() - began) * 1000),
    )


def _post(url: Url, body: bytes, headers: Mapping[str, str]) -> tuple[int, bytes]:
    """Send to the first address of the host that can be connected to."""
    *others, last = addresses_of(url)[:MOST_ADDRESSES]
    for address in others:
        try:
            return _post_to(address, url, body, headers)
        except (NewConnectionError, ConnectTimeoutError):
            continue
    return _post_to(last, url, body, headers)


def _post_to(address: str, url: Url, body: bytes, headers: Mapping[str, str]) -> tuple[int, bytes]:
    # TLS is for the name, whatever the address.
    tls = {"ssl_context": _tls(), "server_hostname": host_of(url)} if url.scheme == "https" else {}
    with POOLS[url.scheme or ""](address, port_of(url), **tls) as connections:
        response = connections.urlopen(
            "POST",
            url.request_uri,
            body=body,
            headers={**headers, "Host": url.netloc or ""},
            timeout=urllib3.Timeout(connect=CONNECT_TIMEOUT, read=TIMEOUT),
            retries=False,
            redirect=False,
            assert_same_host=False,
            preload_content=False,
            decode_content=False,
        )
        return response.status, response.read(MOST_READ)


@cache
def _tls() -> ssl.SSLContext:
    """Return what all connections share: to read the authorities takes longer than to connect."""
    context = ssl.create_default_context(cafile=certifi.where())
    context.load_default_certs()  # those of the machine, too, and of SSL_CERT_FILE
    return context


def _reason(failure: Exception) -> str:
    """Say to a merchant why there was no answer."""
    if isinstance(failure, AddressRefused):
        return f"The URL is not allowed. {failure}"
    if isinstance(failure, socket.gaierror):
        return "The hostname could not be resolved."
    if isinstance(failure, SSLError):
        return f"TLS failed: {failure}"[:200]
    if isinstance(failure, TimeoutError | urllib3.exceptions.TimeoutError):
        # A refused connection counts as one that timed out, to urllib3.
        is_refused = isinstance(failure, NewConnectionError)
        return (
            "The connection failed."
            if is_refused
            else f"No complete response within {TIMEOUT:g} s."
        )
    return "The connection was interrupted, or the response headers were too large."

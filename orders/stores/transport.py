"""HTTP requests to a store, through the webhooks' address guard."""

from __future__ import annotations

import math
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

from django.conf import settings

from orders.outbound.guarded_http import RequestFailed, Response, request
from orders.stores.base import StoreUnavailable, WriteUnconfirmed

MAX_RESPONSE_BYTES = 16 * 1024 * 1024
# 16 MiB of real orders have about a million values. As many bytes of `{}` take gigabytes to parse.
MAX_VALUES = 2_000_000
MAX_ENTRIES = 1000  # of an array that a connector reads, such as a cart's shipping options
HEADERS = {"User-Agent": "Sarvex/1.0", "Accept": "application/json", "Connection": "close"}

_deadline: ContextVar[float] = ContextVar("store_deadline", default=math.inf)


@contextmanager
def time_limit(seconds: float) -> Iterator[None]:
    """Limit the total time of the requests in this block. None starts or continues after it."""
    token = _deadline.set(min(_deadline.get(), time.monotonic() + seconds))
    try:
        yield
    finally:
        _deadline.reset(token)


def send(
    method: str,
    url: str,
    *,
    headers: Mapping[str, str],
    body: bytes | None = None,
    is_write: bool = False,
) -> Response:
    """Send one request, without retries or redirects, and return a response of any status.

    `is_write` means that the request changes an order.

    Raises:
        StoreUnavailable: a read got no complete response, or a write was not sent.
        WriteUnconfirmed: a write got no complete response, or one above the limits.
    """
    timeout = min(
        settings.SARVEX_PROVIDER_TIMEOUT.total_seconds(), _deadline.get() - time.monotonic()
    )
    if timeout <= 0:
        raise StoreUnavailable("The store did not respond in time.")
    headers = {**HEADERS, **headers}
    try:
        response = request(
            method,
            url,
            headers=headers,
            body=body,
            timeout=timeout,
            max_bytes=MAX_RESPONSE_BYTES,
            discard_unsent=is_write,
        )
    except RequestFailed as error:
        kind = WriteUnconfirmed if is_write and error.may_have_arrived else StoreUnavailable
        raise kind(str(error)) from error
    if sum(map(response.body.count, b",[{")) > MAX_VALUES:
        kind = WriteUnconfirmed if is_write else StoreUnavailable
        raise kind(f"The store's response has more than {MAX_VALUES:,} JSON values.")
    return response

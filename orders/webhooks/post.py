"""Send one webhook, and report the endpoint's response or the reason for its absence."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime

from django.utils import timezone

from orders.models.webhooks import is_success
from orders.outbound.guarded_http import RequestFailed, request

TIMEOUT = 15.0  # seconds, for the whole response
MAX_LOGGED_BYTES = 1024  # bytes of the response body to log
MAX_RESPONSE_BYTES = 65_536  # maximum bytes received, including headers
MAX_DELAY = timedelta(hours=24)


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """An endpoint's response. Without a complete response, `status` is None and `error` is set."""

    status: int | None = None
    body: str = ""
    error: str = ""
    retry_after: timedelta = timedelta(0)
    duration_ms: int

    @property
    def is_delivered(self) -> bool:
        return is_success(self.status)


def post(url: str, body: bytes, headers: Mapping[str, str]) -> Outcome:
    """Send a body to a URL, once. Redirects are not followed, and proxies are not used."""
    started_at = time.monotonic()
    status, text, error, delay = None, b"", "", timedelta(0)
    try:
        response = request(
            "POST",
            url,
            headers=headers,
            body=body,
            timeout=TIMEOUT,
            max_bytes=MAX_RESPONSE_BYTES,
            read=MAX_LOGGED_BYTES,
        )
        status, text = response.status, response.body
        delay = retry_after(response.headers, now=timezone.now())
    except RequestFailed as failure:
        error = str(failure)
    return Outcome(
        status=status,
        body=text.decode("utf-8", "replace").replace("\0", "\ufffd"),
        error=error,
        retry_after=delay,
        duration_ms=round((time.monotonic() - started_at) * 1000),
    )


def retry_after(headers: Mapping[str, str], *, now: datetime) -> timedelta:
    """Return the requested delay, up to `MAX_DELAY`. It is zero if absent or invalid."""
    value = headers.get("Retry-After", "").strip()
    if value.isascii() and value.isdigit():
        seconds = float(value)
    elif until := _date(value):
        # Measure against the receiver's own clock, which may differ from ours.
        seconds = (until - (_date(headers.get("Date", "")) or now)).total_seconds()
    else:
        seconds = 0
    return timedelta(seconds=min(max(seconds, 0), MAX_DELAY.total_seconds()))


def _date(value: str) -> datetime | None:
    try:
        moment = parsedate_to_datetime(value)
    except ValueError, OverflowError:
        return None
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)

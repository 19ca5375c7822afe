"""Send one webhook, and report the endpoint's response or the reason for its absence."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta

from django.utils import timezone

from orders.models.webhooks import is_success
from orders.outbound.guarded_http import RequestFailed, request
from orders.webhooks.retry_after import retry_after

TIMEOUT = 15.0  # seconds, for the whole answer
MOST_READ = 1024  # bytes of the answer's body, for the log
MOST_SENT = 65_536  # bytes that are received before that, with all headers


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """What an endpoint answered, or, without a `status`, why there was no whole answer."""

    status: int | None = None
    body: str = ""
    error: str = ""
    retry_after: timedelta = timedelta(0)
    duration_ms: int

    @property
    def is_delivered(self) -> bool:
        """Whether the endpoint says that it has the event."""
        return is_success(self.status)


def post(url: str, body: bytes, headers: Mapping[str, str]) -> Outcome:
    """Send a body to a URL, once. Redirects are not followed, and proxies are not used."""
    began = time.monotonic()
    status, text, error, delay = None, b"", "", timedelta(0)
    try:
        response = request(
            "POST",
            url,
            headers=headers,
            body=body,
            timeout=TIMEOUT,
            max_bytes=MOST_SENT,
            read=MOST_READ,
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
        duration_ms=round((time.monotonic() - began) * 1000),
    )

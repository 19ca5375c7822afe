"""Limits on requests per API key and on failed authentication per client address."""

from __future__ import annotations

from math import ceil

from django.conf import settings
from django.http import HttpRequest

from orders.base.client_address import rate_limit_ip
from orders.core.access import Principal
from orders.core.rate_counters import RATE_LIMITED, Limit, RateCounter
from orders.errors import RateLimited

MINUTE = 60
# A view may authenticate a request more than once. These keys of `META` cache the first results.
REQUEST_WAIT, FAILURE_WAIT = "sarvex.request_wait", "sarvex.failure_wait"

requests = RateCounter("requests")
failures = RateCounter("auth_failures")


def count_request(request: HttpRequest, principal: Principal) -> None:
    """Count an authenticated request. Raises `RateLimited`."""
    if not settings.SARVEX_RATE_LIMIT:
        return
    wait = request.META.get(REQUEST_WAIT)
    if wait is None:
        # A platform that authenticates by its signature has no API key.
        subject = f"{principal.merchant_id}/{principal.api_key_id or principal.actor}"
        wait = request.META[REQUEST_WAIT] = _take(requests, subject, settings.SARVEX_RATE_LIMIT)
    if wait:
        raise RateLimited(
            f"You have sent more than {settings.SARVEX_RATE_LIMIT} requests in a minute. Repeat"
            f" this request unchanged in {wait} seconds. If it is a retry, the original request"
            " may have taken effect.",
            retry_after=wait,
        )


def count_failure(request: HttpRequest, reason: Exception) -> None:
    """Count a failed authentication, and raise `RateLimited` in place of its error if over limit.

    Only failures come here, so no one can lock out a valid key at a shared address.
    """
    if not settings.SARVEX_AUTH_FAILURE_LIMIT:
        return
    wait = request.META.get(FAILURE_WAIT)
    if wait is None:
        ip_address = rate_limit_ip(request) or "unknown"
        wait = _take(failures, ip_address, settings.SARVEX_AUTH_FAILURE_LIMIT)
        request.META[FAILURE_WAIT] = wait
    if wait:
        raise RateLimited(
            f"Too many requests from your IP address have failed authentication. {reason}",
            retry_after=wait,
        ) from reason


def _take(counter: RateCounter, subject: str, per_minute: int) -> int:
    wait = ceil(counter.take(subject, Limit(per_minute, MINUTE)))
    if wait:
        RATE_LIMITED.labels(counter.name).inc()
    return wait

"""Stripe SDK clients: one per key, with timeouts and no automatic retries."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import timedelta
from functools import lru_cache
from typing import Any

import stripe
import urllib3
from django.conf import settings

from orders.clock import Stopwatch
from orders.handlers.connections import deadline_pools, response_deadline
from orders.handlers.exchanges import begin_exchange
from orders.handlers.transport import CONNECT_TIMEOUT, clock_at, is_not_connected, response_date

API_VERSION = "2026-10-28.endive"  # of the schemas that `make conformance` checks, not the SDK's
TIME_TIMEOUT = timedelta(seconds=2)  # short, because the `ask_time` request is trivial


class _HttpClient(stripe.HTTPClient):
    """Sends the SDK's requests, and updates the provider clock from each `Date` header."""

    name = "urllib3"

    def __init__(self, url: str, timeout: timedelta) -> None:
        super().__init__()
        self._base_url, self._clock = url, clock_at(url)
        self._timeout = timeout.total_seconds()

    def request(
        self,
        method: str,
        url: str,
        headers: Mapping[str, str] | None,
        post_data: Any = None,
        **_: Any,
    ) -> tuple[Any, int, Mapping[str, str]]:
        """Send a request once. Raises `stripe.APIConnectionError`."""
        exchange = begin_exchange(method, url, post_data)
        sent_at = Stopwatch.now()
        try:
            with response_deadline(self._timeout):
                response = _pools(self._base_url).request(
                    method,
                    url,
                    headers=headers,
                    body=post_data,
                    timeout=urllib3.Timeout(connect=CONNECT_TIMEOUT, read=self._timeout),
                    retries=False,
                    redirect=False,
                )
        except urllib3.exceptions.HTTPError as error:
            message = "Stripe did not respond."
            raise stripe.APIConnectionError(message) from error  # type: ignore[no-untyped-call]
        if exchange:
            exchange.complete(response.status, response.headers, response.data)
        responded_at = response_date(response.headers)
        # A response without JSON may come from a proxy, whose clock can be wrong.
        if responded_at is not None and "json" in response.headers.get("Content-Type", ""):
            self._clock.observe(responded_at, sent_at=sent_at)
        return response.data, response.status, response.headers


def client_for(secret_key: str, url: str = "") -> stripe.StripeClient:
    """Return the client for a key. The URL defaults to the settings."""
    url = url or settings.STRIPE_API_BASE or stripe.DEFAULT_API_BASE
    return cached_client(secret_key, url, settings.SARVEX_PROVIDER_TIMEOUT)


@lru_cache(maxsize=1024)
def cached_client(secret_key: str, url: str, timeout: timedelta) -> stripe.StripeClient:
    base_urls: dict[str, str] = {"api": url}
    return stripe.StripeClient(
        secret_key,
        http_client=_HttpClient(url, timeout),
        max_network_retries=0,
        stripe_version=API_VERSION,
        base_addresses=base_urls,  # type: ignore[arg-type]
    )


def ask_time(url: str) -> None:
    """Update the provider clock with an unauthenticated request.

    Stripe rejects the request, but the error response still has a `Date` header.
    """
    clock = clock_at(url)
    try:
        _HttpClient(url, TIME_TIMEOUT).request("GET", f"{url}/v1/account", None)
    except stripe.APIConnectionError as error:
        clock.miss(is_reachable=not is_not_connected(error))
    else:
        if clock.now() is None:
            clock.miss(is_reachable=True)


@lru_cache(maxsize=16)
def _pools(base_url: str) -> urllib3.PoolManager:
    return deadline_pools(base_url, ca_bundle=stripe.ca_bundle_path)

"""HTTP for handlers: one attempt per request, deadlines, the provider's clock, failed sends."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from functools import lru_cache
from http.cookiejar import DefaultCookiePolicy
from typing import Any

import requests
import urllib3
from django.conf import settings
from requests.adapters import HTTPAdapter

from orders.clock import RemoteClock, Stopwatch
from orders.handlers.base import Outcome, Result
from orders.handlers.connections import (
    MAX_POOL_SIZE,
    POOLS,
    failed_to_connect,
    response_deadline,
    socket_options,
)
from orders.handlers.exchanges import begin_exchange

CONNECT_TIMEOUT = 2.0  # seconds; a slower connection is treated as refused
# Failures after which it is certain that no byte of the request was sent.
NOT_CONNECTED = (
    urllib3.exceptions.NewConnectionError,
    urllib3.exceptions.NameResolutionError,
    urllib3.exceptions.ConnectTimeoutError,
    urllib3.exceptions.LocationValueError,
)


def api_base(handler: str) -> str:
    """Return the simulator URL that replaces a provider's hosts; empty in production."""
    return str(getattr(settings, settings.API_BASE_SETTINGS.get(handler, ""), "")).rstrip("/")


class DeadlineAdapter(HTTPAdapter):
    """An adapter that starts no request after the thread's deadline."""

    def init_poolmanager(self, *args: Any, **kwargs: Any) -> None:
        super().init_poolmanager(*args, socket_options=socket_options(), **kwargs)
        self.poolmanager.pool_classes_by_scheme = POOLS

    def proxy_manager_for(self, proxy: str, **kwargs: Any) -> Any:
        if proxy.lower().startswith("socks"):  # SOCKS needs its own connection classes
            return super().proxy_manager_for(proxy, **kwargs)
        manager = super().proxy_manager_for(proxy, socket_options=socket_options(), **kwargs)
        manager.pool_classes_by_scheme = POOLS
        return manager


class ProviderSession(requests.Session):
    """A session for one provider URL, shared by all merchants and threads.

    Whatever an SDK asks for, it applies Sarvex's timeouts, follows no redirect and keeps no cookie.
    """

    def __init__(self, url: str) -> None:
        super().__init__()
        self.trust_env = False  # `.netrc` could replace the credentials
        self.cookies.set_policy(DefaultCookiePolicy(allowed_domains=[]))
        for scheme in ("http://", "https://"):
            self.mount(scheme, DeadlineAdapter(pool_maxsize=MAX_POOL_SIZE))
        self._base_url = url
        self._proxies = requests.utils.get_environ_proxies(url)

    @property
    def _clock(self) -> RemoteClock:
        # Not kept: the cache can replace a clock, and handlers must see the one that is set here.
        return clock_at(self._base_url)

    def send(self, request: requests.PreparedRequest, **options: Any) -> requests.Response:
        """Send a request once and read the whole response. Raises `requests.RequestException`."""
        return self._send(request, seconds=settings.SARVEX_PROVIDER_TIMEOUT.total_seconds())

    def close(self) -> None:
        """Keep the shared connections when an SDK closes the session."""

    def ask_time(self, path: str) -> None:
        """Set the provider's clock from an unauthenticated request that gets a JSON response."""
        request = self.prepare_request(requests.Request("GET", f"{self._base_url}{path}"))
        try:
            self._send(request, seconds=CONNECT_TIMEOUT)
        except requests.RequestException as error:
            self._clock.miss(is_reachable=not is_not_connected(error))
        else:
            if self._clock.now() is None:
                self._clock.miss(is_reachable=True)

    def _send(self, request: requests.PreparedRequest, *, seconds: float) -> requests.Response:
        exchange = begin_exchange(request.method or "", request.url or "", request.body)
        sent_at = Stopwatch.now()
        with response_deadline(seconds):
            response = super().send(
                request,
                timeout=(CONNECT_TIMEOUT, seconds),
                allow_redirects=False,
                proxies=self._proxies,
                stream=False,
            )
        if exchange:
            exchange.complete(response.status_code, response.headers, response.content)
        responded_at = response_date(response.headers)
        # A response without JSON may come from a proxy, whose clock can be wrong.
        if responded_at is not None and "json" in response.headers.get("Content-Type", ""):
            self._clock.observe(responded_at, sent_at=sent_at)
        return response


@lru_cache(maxsize=1024)
def session_at(url: str) -> ProviderSession:
    """Return the shared session for a provider's base URL."""
    return ProviderSession(url)


@lru_cache(maxsize=1024)
def clock_at(url: str) -> RemoteClock:
    """Return the clock of the provider at a URL, which every response from there sets."""
    return RemoteClock()


def response_date(headers: Mapping[str, str]) -> datetime | None:
    """Return a response's `Date`."""
    try:
        responded_at = parsedate_to_datetime(headers["Date"])
    except KeyError, ValueError:
        return None
    return responded_at if responded_at.tzinfo else responded_at.replace(tzinfo=UTC)


def no_response_outcome(error: BaseException, provider: str) -> Outcome:
    """Classify a request without a response: not sent only if no connection was established."""
    response = {"failure": type([*_causes(error)][-1]).__name__}
    if is_not_connected(error):
        message = f"{provider} could not be reached."
        return Outcome(
            result=Result.NOT_SENT, code="unreachable", message=message, response=response
        )
    message = f"No response was received from {provider}."
    return Outcome(result=Result.UNKNOWN, code="no_answer", message=message, response=response)


def is_not_connected(error: BaseException) -> bool:
    """Whether a request failed before its connection was established."""
    return any(
        isinstance(cause, NOT_CONNECTED) or failed_to_connect(cause) for cause in _causes(error)
    )


def _causes(error: BaseException) -> Iterator[BaseException]:
    """Yield an exception and its causes: SDKs raise one class for very different failures."""
    seen: list[BaseException] = []
    waiting: list[Any] = [error]
    while waiting:
        cause = waiting.pop()
        if isinstance(cause, BaseException) and cause not in seen:
            seen.append(cause)
            waiting += [cause.__cause__, getattr(cause, "reason", None), *cause.args]
            yield cause

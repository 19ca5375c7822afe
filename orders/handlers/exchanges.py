"""Let `check_provider` observe the HTTP requests that a handler sends."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

import orjson

REQUEST_ID_HEADERS = ("Request-Id", "Paypal-Debug-Id", "pspReference", "X-Request-Id")


@dataclass(slots=True)
class Exchange:
    """A request and its response, with their secrets. `status` is 0 without a response."""

    method: str
    url: str = field(repr=False)
    request: Any = field(repr=False)
    status: int = 0
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    response: bytes = field(default=b"", repr=False)

    def complete(self, status: int, headers: Mapping[str, str], response: bytes) -> None:
        self.status, self.headers, self.response = status, headers, response

    @property
    def json(self) -> Any:
        """The parsed response, or None."""
        try:
            return orjson.loads(self.response)
        except orjson.JSONDecodeError:
            return None

    @property
    def request_id(self) -> str:
        """The id by which the provider's support finds the request."""
        match self.json:
            case (
                {"extensions": {"requestId": str(found)}}
                | {"debug_id": str(found)}
                | {"pspReference": str(found)}
            ):
                return found
        return next(filter(None, map(self.headers.get, REQUEST_ID_HEADERS)), "")


_observed: ContextVar[list[Exchange] | None] = ContextVar("exchanges", default=None)


@contextmanager
def observing() -> Iterator[list[Exchange]]:
    """Collect this thread's exchanges."""
    exchanges: list[Exchange] = []
    token = _observed.set(exchanges)
    try:
        yield exchanges
    finally:
        _observed.reset(token)


def begin_exchange(method: str, url: str, body: Any) -> Exchange | None:
    """Record a request, if this thread is observed."""
    if (exchanges := _observed.get()) is None:
        return None
    exchanges.append(Exchange(method.upper(), url, body))
    return exchanges[-1]

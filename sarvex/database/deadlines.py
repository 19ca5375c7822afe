"""One deadline for all the database waits of a request, so that they cannot add up."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextvars import ContextVar

from django.conf import settings
from django.http import HttpRequest, HttpResponseBase

# Waits end after this share of a deadline. The rest is for one late wait and the response.
WAITING_SHARE = 0.8
# Every wait gets this share until one has timed out: a request that spent its time at a slow
# provider must still be able to save the outcome in a healthy database.
LATE_WAIT_SHARE = 1 / 6

_current: ContextVar[Deadline | None] = ContextVar("database_deadline", default=None)


class Deadline:
    """A block that ends within `seconds` if the database stops responding.

    An inner deadline never outlasts the outer one. With `extendable`, a `statement_timeout` that
    the operator has raised postpones the deadline by the same amount.
    """

    __slots__ = ("_token", "ends_at", "extendable", "is_stalled", "late_wait")

    def __init__(self, seconds: float, *, extendable: bool = False) -> None:
        self.ends_at = time.monotonic() + seconds * WAITING_SHARE
        self.late_wait = seconds * LATE_WAIT_SHARE
        self.extendable = extendable
        self.is_stalled = False  # a wait timed out, and nothing has responded in time since

    def __enter__(self) -> None:
        if outer := _current.get():
            self.ends_at = min(self.ends_at, outer.ends_at)
            self.late_wait = min(self.late_wait, outer.late_wait)
            self.is_stalled = outer.is_stalled
        self._token = _current.set(self)

    def __exit__(self, *_: object) -> None:
        _current.reset(self._token)


def limit_wait(seconds: float, *, extension: float = 0.0) -> float:
    """Return how much of a wait of `seconds` the current deadline allows."""
    deadline = _current.get()
    if deadline is None:
        return seconds
    left = deadline.ends_at - time.monotonic() + (extension if deadline.extendable else 0.0)
    return min(seconds, max(left, 0.0 if deadline.is_stalled else deadline.late_wait))


def record_timeout() -> None:
    """Allow no more waits beyond the current deadline."""
    if deadline := _current.get():
        deadline.is_stalled = True


def record_response() -> None:
    """Allow a late wait again if the database has recovered before the deadline."""
    deadline = _current.get()
    if deadline and deadline.is_stalled and time.monotonic() < deadline.ends_at:
        deadline.is_stalled = False


class RequestDeadline:
    """Middleware that applies `SARVEX_DB_DEADLINE`. A streamed body is produced outside it."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        with Deadline(settings.SARVEX_DB_DEADLINE.total_seconds(), extendable=True):
            return self.get_response(request)

"""The sandbox's request log."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import Any

MAX_LOGGED_REQUESTS = 20_000  # log size; summary counts are stored separately and never truncated


@dataclass(slots=True)
class LoggedRequest:
    """A logged API request."""

    at: float
    method: str
    path: str
    request_id: str
    account: str | None = None
    idempotency_key: str | None = None
    params: dict[str, Any] = field(default_factory=dict)
    state: str = "in_progress"  # later `answered` or `dropped`
    status: int | None = None
    acted: bool = False
    replayed: bool = False
    faults: list[str] = field(default_factory=list)
    version: str = ""  # of the API, where the provider has one
    handler: str = "stripe"
    kind: str = "other"
    token: str | None = None


class RequestLog:
    """The most recent requests, oldest first."""

    def __init__(self) -> None:
        self.newest: deque[LoggedRequest] = deque(maxlen=MAX_LOGGED_REQUESTS)

    def matching(self, filters: dict[str, str]) -> list[LoggedRequest]:
        """Return the requests whose fields match all filters."""
        found = list(self.newest)
        if "account" in filters:  # by far the most selective, and needs no conversion
            account = filters["account"]
            found = [entry for entry in found if entry.account in (account, None)]
        for name, value in filters.items():
            found = [entry for entry in found if _text(getattr(entry, name, None)) == value]
        return found

    def clear(self, account: str | None, handler: str | None = None) -> None:
        """Delete the entries of an account and handler. None matches all."""
        others = [
            entry
            for entry in self.newest
            if account not in (None, entry.account) or handler not in (None, entry.handler)
        ]
        self.newest = deque(others, maxlen=MAX_LOGGED_REQUESTS)


def _text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)

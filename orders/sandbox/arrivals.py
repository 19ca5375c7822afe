"""The log of requests to the API, and how each ended."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from itertools import count
from typing import Any

KEPT = 20_000  # the newest; counts are kept apart and lose nothing


@dataclass(slots=True)
class Arrival:
    """One request to the API."""

    at: float
    method: str
    path: str
    request_id: str
    account: str | None = None
    idempotency_key: str | None = None
    params: dict[str, Any] = field(default_factory=dict)
    state: str = "in_progress"  # then answered or dropped
    status: int | None = None
    acted: bool = False
    replayed: bool = False
    faults: list[str] = field(default_factory=list)
    version: str = ""  # of the API, where the provider has one
    handler: str = "stripe"
    kind: str = "other"
    token: str | None = None
    number: int = field(default_factory=count(1).__next__)


class Arrivals:
    """The newest arrivals, oldest first."""

    def __init__(self) -> None:
        self.newest: deque[Arrival] = deque(maxlen=KEPT)

    def matching(self, filters: dict[str, str]) -> list[Arrival]:
        """Return the arrivals whose members have the values that the filters name."""
        found = list(self.newest)
        if "account" in filters:  # by far the most selective, and needs no conversion
            account = filters["account"]
            found = [arrival for arrival in found if arrival.account in (account, None)]
        for name, value in filters.items():
            found = [arrival for arrival in found if _text(getattr(arrival, name, None)) == value]
        return found

    def forget(self, account: str | None, handler: str | None = None) -> None:
        """Forget the arrivals of an account and a handler; None stands for all."""
        others = [
            arrival
            for arrival in self.newest
            if account not in (None, arrival.account) or handler not in (None, arrival.handler)
        ]
        self.newest = deque(others, maxlen=KEPT)


def _text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)

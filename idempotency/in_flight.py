"""Track this process's running requests, so that their duplicates can wait without I/O."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from threading import Event

from idempotency.responses import ActionResponse, Claim


class Flight:
    """One request's result. `response` stays None if the request raises an error."""

    def __init__(self, key: str) -> None:
        self.key = key
        self.ended = Event()
        self.response: ActionResponse | None = None


_flights: dict[tuple[str, str], Flight] = {}


def flight_of(claim: Claim) -> Flight | None:
    """Return the flight of the request that this claim duplicates, if this process is running it.

    A claim without a key matches the same request under any key, as its retry would.
    """
    flight = _flights.get((claim.merchant, claim.fingerprint))
    return flight if flight is not None and claim.key in ("", flight.key) else None


@contextmanager
def new_flight(claim: Claim) -> Iterator[Flight]:
    """Return a flight that duplicates find until the block ends, unless an earlier one exists."""
    name, flight = (claim.merchant, claim.fingerprint), Flight(claim.key)
    is_first = _flights.setdefault(name, flight) is flight
    try:
        yield flight
    finally:
        if is_first:
            _flights.pop(name, None)
        flight.ended.set()

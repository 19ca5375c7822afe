"""Room for slow requests: some threads are always left for the quick ones.

A request that may call a provider, or wait for one that does, takes a place for as long. When there
is none for it, it is refused before anything is begun, so that replays, reads and health checks
still get a thread. Providers' events have places of their own, and never take a purchase's: one
that finds none is stored, and a worker takes it up.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from threading import Lock

from django.conf import settings

from idempotency.in_flight import flight_of
from idempotency.responses import Claim
from orders.errors import ServiceUnavailable
from orders.payments.retries.keys import STILL_IN_PROGRESS, RequestInProgress


class Places:
    """Places that merchants share: none can take the last ones, however much it asks for.

    A merchant gets another place while it holds fewer than are free: half of all when it is alone,
    a third when two ask for more than there is. So whoever comes new finds room.
    """

    def __init__(self, count: int) -> None:
        self._free = count
        self._reserved = count // 4
        self._taken: Counter[str] = Counter()
        self._lock = Lock()

    @contextmanager
    def place_for(self, merchant_id: str, *, is_low_priority: bool = False) -> Iterator[bool]:
        """Hold one place for a merchant until the block ends, and say whether there was one.

        Requests with low priority never take the last quarter of the places.
        """
        with self._lock:
            usable = self._free - (self._reserved if is_low_priority else 0)
            has_place = self._taken[merchant_id] < usable
            if has_place:
                self._free -= 1
                self._taken[merchant_id] += 1
        try:
            yield has_place
        finally:
            if has_place:
                with self._lock:
                    self._free += 1
                    self._taken[merchant_id] -= 1
                    self._taken += Counter()  # forgets who holds none


_places = Places(settings.SARVEX_SLOW_REQUESTS)
# Half of the threads that are left for what is quick: 4 of 8 by default.
_places_of_events = Places((settings.SARVEX_WEB_THREADS - settings.SARVEX_SLOW_REQUESTS) // 2)
_arrived: dict[tuple[str, str, str], object] = {}
_low_priority_group: ContextVar[str] = ContextVar("low_priority_group", default="")


@contextmanager
def low_priority(group: str) -> Iterator[None]:
    """Give this block's slow requests the share of a `group`, apart from their merchant's."""
    token = _low_priority_group.set(group)
    try:
        yield
    finally:
        _low_priority_group.reset(token)


@contextmanager
def slow_request(merchant_id: str, claim: Claim | None = None) -> Iterator[None]:
    """Hold one place for a merchant's request that may take as long as a provider does.

    Duplicates of a `claim` that is in flight have their own share, so that a retry storm leaves
    room for the merchant's other purchases.

    Raises:
        ServiceUnavailable: there is none for this merchant; nothing was begun.
        RequestInProgress: there is none for another duplicate.
    """
    group = _low_priority_group.get()
    with _arrival(claim) as is_duplicate:
        owner = merchant_id + group + (":duplicates" if is_duplicate else "")
        with _places.place_for(owner, is_low_priority=bool(group)) as has_place:
            if is_duplicate and not has_place:
                raise RequestInProgress(STILL_IN_PROGRESS)
            if not has_place:
                raise ServiceUnavailable("Too many requests are waiting for payment providers.")
            yield


@contextmanager
def _arrival(claim: Claim | None) -> Iterator[bool]:
    """Say whether a request is a duplicate. Many can arrive before the original has its flight."""
    if claim is None:
        yield False
        return
    name, token = (claim.merchant, claim.fingerprint, claim.key), object()
    is_first = _arrived.setdefault(name, token) is token
    try:
        yield not is_first or flight_of(claim) is not None
    finally:
        if is_first:
            del _arrived[name]


@contextmanager
def providers_event(merchant_id: str) -> Iterator[bool]:
    """Say whether an event may take effect in this request, and hold its place if so."""
    with _places_of_events.place_for(merchant_id) as has_place:
        yield has_place

"""Concurrency limits for slow requests, which keep some threads free for fast ones.

A request holds a slot while it may call a provider or wait for a request that does. Without a free
slot, it is rejected before any work starts, so replays, reads and health checks still get a thread.
Provider webhooks have separate slots. A webhook that gets none is stored for a worker to apply.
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


class SlotPool:
    """Concurrency slots that merchants share. No single merchant can exhaust them.

    A merchant gets another slot while it holds fewer than are free. One busy merchant gets half of
    the slots and two get a third each, which leaves room for the next merchant.
    """

    def __init__(self, count: int) -> None:
        self._free = count
        self._reserved = count // 4
        self._taken: Counter[str] = Counter()
        self._lock = Lock()

    @contextmanager
    def slot_for(self, merchant_id: str, *, is_low_priority: bool = False) -> Iterator[bool]:
        """Hold a slot for a merchant until the block ends. Yield whether one was available.

        Low-priority requests never take the last quarter of the slots.
        """
        with self._lock:
            usable = self._free - (self._reserved if is_low_priority else 0)
            has_slot = self._taken[merchant_id] < usable
            if has_slot:
                self._free -= 1
                self._taken[merchant_id] += 1
        try:
            yield has_slot
        finally:
            if has_slot:
                with self._lock:
                    self._free += 1
                    self._taken[merchant_id] -= 1
                    self._taken += Counter()  # drops zero counts


_request_slots = SlotPool(settings.SARVEX_SLOW_REQUESTS)
# Half of the threads that are reserved for fast requests: 4 of 8 by default.
_webhook_slots = SlotPool((settings.SARVEX_WEB_THREADS - settings.SARVEX_SLOW_REQUESTS) // 2)
_in_flight: dict[tuple[str, str, str], object] = {}
_low_priority_group: ContextVar[str] = ContextVar("low_priority_group", default="")


@contextmanager
def low_priority(group: str) -> Iterator[None]:
    """Count this block's slow requests against a `group`'s share of slots, not the merchant's."""
    token = _low_priority_group.set(group)
    try:
        yield
    finally:
        _low_priority_group.reset(token)


@contextmanager
def slow_request(merchant_id: str, claim: Claim | None = None) -> Iterator[None]:
    """Hold a slot for a request that may wait for a provider.

    Duplicates of a `claim` that is in flight have their own share, so that a retry storm leaves
    room for the merchant's other purchases.

    Raises:
        ServiceUnavailable: the merchant has no free slot. No work has started.
        RequestInProgress: there is no slot for another duplicate.
    """
    group = _low_priority_group.get()
    with _track_request(claim) as is_duplicate:
        owner = merchant_id + group + (":duplicates" if is_duplicate else "")
        with _request_slots.slot_for(owner, is_low_priority=bool(group)) as has_slot:
            if is_duplicate and not has_slot:
                raise RequestInProgress(STILL_IN_PROGRESS)
            if not has_slot:
                raise ServiceUnavailable("Too many requests are waiting for payment providers.")
            yield


@contextmanager
def _track_request(claim: Claim | None) -> Iterator[bool]:
    """Yield whether the request is a duplicate, even if the original has no `Flight` yet."""
    if claim is None:
        yield False
        return
    name, token = (claim.merchant, claim.fingerprint, claim.key), object()
    is_first = _in_flight.setdefault(name, token) is token
    try:
        yield not is_first or flight_of(claim) is not None
    finally:
        if is_first:
            del _in_flight[name]


@contextmanager
def webhook_slot(merchant_id: str) -> Iterator[bool]:
    """Hold a slot for applying a provider's webhook. Yield whether one was available."""
    with _webhook_slots.slot_for(merchant_id) as has_slot:
        yield has_slot

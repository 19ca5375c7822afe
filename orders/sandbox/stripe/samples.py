"""Sample data, which `make run` adds while other programs already count charges and set faults."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from ..clock import Clock
from .accounts import Account, Table

SAMPLE_METADATA = {"sandbox_sample": "true"}  # summaries leave these payments out


@contextmanager
def backdated(account: Account, at: int | None) -> Iterator[None]:
    """Date the block's changes at a Unix time, without events. The block must not await."""
    if at is None:
        yield
        return
    clock, events, new_events = account.clock, account.events, account.new_events
    account.clock, account.events, account.new_events = _StoppedClock(at), Table(), []
    try:
        yield
    finally:
        account.clock, account.events, account.new_events = clock, events, new_events


class _StoppedClock(Clock):
    def __init__(self, at: int) -> None:
        super().__init__()
        self._at = at

    def time(self) -> float:
        return self._at

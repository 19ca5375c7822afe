"""Gates hold requests until a test opens them, so that a test decides who wins a race."""

from __future__ import annotations

import asyncio
from collections import deque


class Gate:
    """Blocks requests until they are released or the gate is opened."""

    def __init__(self) -> None:
        self.is_open = False
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._changed = asyncio.Event()

    @property
    def waiting(self) -> int:
        """The number of blocked requests."""
        return len(self._waiting)

    async def wait(self) -> None:
        """Return once the gate lets this request through."""
        if not self.is_open:
            ticket: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            self._waiting.append(ticket)
            self._changed.set()
            try:
                await ticket
            finally:
                if ticket in self._waiting:
                    self._waiting.remove(ticket)

    def open(self, count: int | None = None) -> int:
        """Let `count` waiting requests through, or all of them and all later ones."""
        if count is None:
            self.is_open = True
        released = len(self._waiting) if count is None else min(count, len(self._waiting))
        for _ in range(released):
            ticket = self._waiting.popleft()
            if not ticket.done():
                ticket.set_result(None)
        return released

    async def at_least(self, count: int, timeout: float) -> bool:
        """Wait until `count` requests are blocked; return False on timeout."""
        deadline = asyncio.get_running_loop().time() + timeout
        while self.waiting < count:
            remaining = deadline - asyncio.get_running_loop().time()
            self._changed.clear()
            try:
                await asyncio.wait_for(self._changed.wait(), max(0.0, remaining))
            except TimeoutError:
                return False
        return True

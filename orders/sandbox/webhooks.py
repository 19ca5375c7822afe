"""Sign webhooks, deliver them in the background, and retry failures.

By default, an endpoint receives events one at a time and in order, which real providers do not
guarantee. Held events can be reordered or duplicated on release.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import aiohttp

from .clock import Clock
from .identifiers import new_id
from .provider import DEFAULT_HANDLER, Provider, ProviderAccount, ProviderEvent

TIMEOUT = 10.0  # delivery timeout in seconds
RETRY_AFTER = (0.5, 2.0, 8.0, 30.0)  # seconds; real providers retry for days
SEND_ERRORS = (aiohttp.ClientError, TimeoutError, OSError, ValueError)


@dataclass(slots=True)
class Endpoint:
    """A URL that gets the events of one account, or of all accounts."""

    url: str
    secret: str
    account: str | None = None
    events: list[str] = field(default_factory=lambda: ["*"])
    id: str = field(default_factory=lambda: new_id("we"))
    handler: str = DEFAULT_HANDLER

    def wants(self, account: str, event_type: str) -> bool:
        """Return whether an account's event of this type goes to this endpoint."""
        account_matches = self.account in (None, account)
        return account_matches and ("*" in self.events or event_type in self.events)


@dataclass(slots=True)
class Delivery:
    """One attempt to send an event to an endpoint."""

    event: str
    type: str
    endpoint: str
    attempt: int
    at: float
    status: int | None = None
    error: str | None = None

    @property
    def arrived(self) -> bool:
        """Whether the endpoint responded with a 2xx status."""
        return self.status is not None and 200 <= self.status < 300


Queue = asyncio.Queue[tuple[ProviderAccount, ProviderEvent, int]]


class Webhooks:
    """All endpoints, the deliveries to them, and the events that are held back."""

    def __init__(self, clock: Clock, providers: Mapping[str, Provider[Any]]) -> None:
        self.endpoints: list[Endpoint] = []
        self.deliveries: deque[Delivery] = deque(maxlen=5_000)
        self.held: list[tuple[Endpoint, ProviderAccount, ProviderEvent]] = []
        self.holding = False
        self._queues: dict[str, Queue] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._session: aiohttp.ClientSession | None = None
        self._clock = clock
        self._providers = providers

    def offer(self, account: ProviderAccount, event: ProviderEvent) -> None:
        """Queue or hold an event for every subscribed endpoint."""
        for endpoint in self.endpoints:
            if endpoint.handler == account.handler and endpoint.wants(account.name, event.type):
                if self.holding:
                    self.held.append((endpoint, account, event))
                else:
                    self._enqueue(endpoint, account, event)

    def release(self, backwards: bool, copies: int) -> int:
        """Send the held events, `copies` times each; return the number of deliveries."""
        batch = [held for held in self.held for _ in range(copies)]
        self.held, self.holding = [], False
        for endpoint, account, event in reversed(batch) if backwards else batch:
            self._enqueue(endpoint, account, event)
        return len(batch)

    def _enqueue(
        self, endpoint: Endpoint, account: ProviderAccount, event: ProviderEvent, attempt: int = 1
    ) -> None:
        queue = self._queues.get(endpoint.id)
        if queue is None:
            queue = self._queues[endpoint.id] = asyncio.Queue()
            task = asyncio.get_running_loop().create_task(self._deliver(endpoint, queue))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        queue.put_nowait((account, event, attempt))

    async def _deliver(self, endpoint: Endpoint, queue: Queue) -> None:
        while True:
            account, event, attempt = await queue.get()
            if endpoint not in self.endpoints:
                continue
            delivery = await self.send(endpoint, event, attempt=attempt, account=account)
            if not delivery.arrived and attempt <= len(RETRY_AFTER):
                asyncio.get_running_loop().call_later(
                    RETRY_AFTER[attempt - 1], self._enqueue, endpoint, account, event, attempt + 1
                )

    async def send(
        self,
        endpoint: Endpoint,
        event: ProviderEvent,
        *,
        attempt: int = 1,
        account: ProviderAccount | None = None,
    ) -> Delivery:
        """Send an event once, and return the delivery with its status or error."""
        delivery = Delivery(event.id, event.type, endpoint.id, attempt, self._clock.time())
        self.deliveries.append(delivery)
        body, headers = self._providers[endpoint.handler].sign(account, event, endpoint.secret)
        try:
            delivery.status = await self.post(endpoint.url, body, headers)
        except SEND_ERRORS as error:
            delivery.error = f"{type(error).__name__}: {error}"
        return delivery

    async def post(self, url: str, body: bytes, signed: Mapping[str, str]) -> int:
        """Send a body with its signed headers, and return the status. Raises: SEND_ERRORS."""
        if self._session is None:
            timeout = aiohttp.ClientTimeout(total=TIMEOUT)
            self._session = aiohttp.ClientSession(timeout=timeout, trust_env=False)
        async with self._session.post(
            url, data=body, headers=signed, allow_redirects=False
        ) as response:
            await response.read()
            return response.status

    async def settled(self, timeout: float) -> bool:
        """Wait until no delivery is pending; return whether that happened in time."""
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            if self.waiting == 0 and all(
                delivery.status or delivery.error for delivery in self.deliveries
            ):
                return True
            await asyncio.sleep(0.01)
        return False

    @property
    def waiting(self) -> int:
        """The number of queued events."""
        return sum(queue.qsize() for queue in self._queues.values())

    def remove(self, object_id: str | None) -> int:
        """Remove one endpoint, or all."""
        before = len(self.endpoints)
        self.endpoints = [
            endpoint for endpoint in self.endpoints if object_id not in (None, endpoint.id)
        ]
        return before - len(self.endpoints)

    def snapshot(self) -> dict[str, Any]:
        """Return the delivery status for the control API."""
        return {
            "endpoints": self.endpoints,
            "holding": self.holding,
            "held": len(self.held),
            "waiting": self.waiting,
            "deliveries": list(self.deliveries),
        }

    async def close(self) -> None:
        """Cancel every delivery."""
        for task in list(self._tasks):
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task
        if self._session is not None:
            await self._session.close()

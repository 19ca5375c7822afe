"""State shared by all simulators."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import Any

from .clock import Clock
from .discovery import load_provider, simulator_names
from .faults import Faults
from .gates import Gate
from .journal import Journal
from .provider import DEFAULT_HANDLER, ProviderAccount
from .request_log import RequestLog
from .webhooks import Endpoint, Webhooks


@dataclass(slots=True)
class Settings:
    """Settings of the control API. All except `default_delay_ms` apply only to Stripe."""

    default_delay_ms: int = 0
    # The delay until a pending refund succeeds, or fails for the failing card. None means never.
    refund_settles_after_ms: int | None = 5_000
    idempotency_keep_s: int = 24 * 3600


class World:
    """The providers with their clock, faults, gates, webhooks and journal."""

    def __init__(self, journal: Journal, origin: str = "", demo_key: str | None = None) -> None:
        self.journal = journal
        self.origin = origin
        self.demo_key = demo_key  # the demo merchant's Stripe key
        self.clock = Clock()
        self.request_log = RequestLog()
        self.faults = Faults()
        self.gates: defaultdict[str, Gate] = defaultdict(Gate)
        self.late_requests: set[asyncio.Task[None]] = set()  # the loop holds tasks only weakly
        self.settings = Settings()
        self.providers = {name: load_provider(self, name) for name in simulator_names()}
        self.webhooks = Webhooks(self.clock, self.providers)

    def start(self) -> None:
        """Read the journal, and schedule the work that it left unfinished.

        Raises: JournalInUse, JournalUnreadable.
        """
        self.journal.open(self)
        for provider in self.providers.values():
            provider.resume()

    def restore(self, entry: dict[str, Any]) -> None:
        if "clock" in entry:
            self.clock.offset = entry["clock"]
        if "endpoints" in entry:
            self.webhooks.endpoints = [Endpoint(**fields) for fields in entry["endpoints"]]
        if "reset" in entry:
            self._delete_accounts(entry["reset"], entry.get("handler"))
        elif provider := self.providers.get(entry.get("handler", DEFAULT_HANDLER)):
            provider.restore(entry)

    def snapshot(self) -> Iterator[dict[str, Any]]:
        yield {"clock": self.clock.offset, "endpoints": self.webhooks.endpoints}
        for provider in self.providers.values():
            yield from provider.snapshot()

    def commit(self, account: ProviderAccount) -> None:
        """Journal a request's changes, then send its events."""
        self.providers[account.handler].commit(account)

    def reset(self, key: str | None, handler: str | None = None) -> None:
        """Delete accounts by name and handler; with neither, also faults, endpoints, settings."""
        self.journal.note({"reset": key, "handler": handler})
        self.request_log.clear(key, handler)
        self._delete_accounts(key, handler)
        if key is not None or handler is not None:
            return
        self.faults.clear()
        for gate in self.gates.values():
            gate.open()
        self.gates.clear()
        self.settings = Settings()
        self.webhooks.remove(None)
        self.webhooks.held, self.webhooks.holding = [], False
        self.set_clock(0.0)
        self.save_endpoints()

    def _delete_accounts(self, account: str | None, handler: str | None) -> None:
        for provider in self.providers.values():
            if handler in (None, provider.name):
                provider.clear(account)

    def set_clock(self, offset: float) -> None:
        """Set the clock's offset from the system time."""
        if offset == self.clock.offset:
            return
        self.clock.offset = offset
        self.journal.note({"clock": offset})
        for provider in self.providers.values():
            provider.clock_moved()

    def save_endpoints(self) -> None:
        """Write the webhook endpoints to the journal."""
        self.journal.note({"endpoints": [asdict(endpoint) for endpoint in self.webhooks.endpoints]})

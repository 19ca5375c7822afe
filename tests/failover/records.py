"""The records collected during a failover run. Times are `time.monotonic()` seconds."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.failover.cluster import Leader

Document = dict[str, Any]


@dataclass
class Purchase:
    """A client's record. The amount is unique, so it identifies the purchase at the provider."""

    amount: int
    started_at: float
    ended_at: float | None = None
    retries: int = 0
    checkout_id: str = ""
    token: str = ""
    is_cart: bool = False  # an agent's, over MCP under the mandate
    is_async: bool = False
    response: bytes | None = None  # the body of the 200
    replay: bytes | None = None  # the body for the same key after all faults
    error: str = ""

    def order(self) -> Document:
        """Return the order in the response."""
        document = json.loads(self.response or b"")
        return document["result"]["_meta"]["sarvex/full"]["order"] if self.is_cart else document


@dataclass
class Counts:
    """The product's stock and the mandate's usage after all faults."""

    stock: int
    available: int  # the stock without the held items
    spent: int
    held: int


@dataclass
class Fault:
    name: str
    injected_at: float
    outage: float  # seconds until a new purchase succeeded on every reachable node
    has_happened: bool  # whether its effect was observed
    before: Leader | None = None  # these two are set if the fault must cause a failover
    after: Leader | None = None


@dataclass
class Audit:
    is_intact: bool
    report: str
    order_ids: list[str]
    pauses: list[str]


@dataclass
class Records:
    purchases: list[Purchase]
    faults: list[Fault]
    charges: list[Document]  # from the simulator's journal
    charge_requests: list[Document]  # as the simulator received them, replayed ones included
    orders: list[Document]  # from the API, after all faults
    polled_events: list[Document]  # from the API, following the cursor throughout
    final_events: list[Document]  # from the API, read again after all faults
    webhooks: list[Document]  # from the receiver, with the `webhook-id` header as `id`
    audit: Audit
    counts: Counts
    server_errors: list[str] = field(default_factory=list)  # responses with status 500


def in_flight(purchases: list[Purchase], at: float) -> int:
    return sum(
        purchase.started_at < at and (purchase.ended_at is None or at < purchase.ended_at)
        for purchase in purchases
    )


def read_charges(journal: Path) -> list[Document]:
    """Return the last state of each successful charge in the simulator's journal."""
    charges: dict[str, Document] = {}
    with journal.open("rb") as lines:
        for line in lines:
            charges |= {charge["id"]: charge for charge in json.loads(line).get("ch", ())}
    return [charge for charge in charges.values() if charge["paid"]]

"""Check that a purchase's history is append-only."""

from __future__ import annotations

from dataclasses import dataclass, field

from orders.models import CheckoutSession
from orders.purchases.timeline import purchase_timeline


@dataclass
class History:
    """The entries of a checkout as last read."""

    checkout_id: str
    entries: list[tuple[object, ...]] = field(default_factory=list)

    def check(self) -> list[str]:
        """Assert that every earlier entry is unchanged and in order; return the visible titles."""
        timeline = purchase_timeline(CheckoutSession.objects.get(id=self.checkout_id))
        entries: list[tuple[object, ...]] = [
            (item.at, item.title, item.detail, item.actor, item.is_technical) for item in timeline
        ]
        assert [entry for entry in entries if entry in self.entries] == self.entries
        self.entries = entries
        return [item.title for item in timeline if not item.is_technical]

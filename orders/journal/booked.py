"""Read orders' movements from the journal, as the month of each has reported it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass
from datetime import date
from itertools import chain

from audit.snapshot import consistent_snapshot
from orders.journal.book import BY_ORDER, pending_rows
from orders.models import JournalRow, UnbookedOrder
from orders.search.merchant_scope import is_among


@dataclass(slots=True, kw_only=True)
class Booked:
    """A movement with its own month's corrections, or those of one later month. Signed."""

    type: str
    reference: str
    currency: str
    booked_on: date
    is_correction: bool
    amount: int = 0
    tax: int = 0


def booked_movements(order_ids: Collection[str]) -> dict[str, list[Booked]]:
    """Return each order's movements, oldest first, with those still to be booked. Only reads."""
    of_orders = is_among("order", order_ids)
    with consistent_snapshot():
        rows = list(JournalRow.objects.filter(of_orders).order_by(*BY_ORDER))
        if changes := list(UnbookedOrder.objects.filter(of_orders)):
            rows += chain.from_iterable(pending_rows(changes).values())
    movements: dict[str, dict[tuple[str, str, str, date], Booked]] = defaultdict(dict)
    for row in rows:
        booked = movements[row.order_id].setdefault(
            (row.type, row.reference, row.currency, row.booked_on.replace(day=1)),
            Booked(
                type=row.type,
                reference=row.reference,
                currency=row.currency,
                booked_on=row.booked_on,
                is_correction=row.is_correction,
            ),
        )
        booked.amount += row.amount
        booked.tax += row.tax
    return {pk: list(movements[pk].values()) for pk in order_ids}

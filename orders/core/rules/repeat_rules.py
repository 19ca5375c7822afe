"""Decide whether a purchase repeats an earlier one of its buyer. Makes no query.

The cart's warning, the payment's error and the shipping hold all use this rule. Their queries
only select a buyer's paid or unfinished purchases within `WINDOW`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from orders.base.geography.places import Street

WINDOW = timedelta(hours=24)
# A download can be delivered before the model has finished retrying.
RETRY_TIME = timedelta(hours=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class ComparedPurchase:
    """A cart, a payment without an outcome, or an order."""

    checkout_id: str
    items: Counter[str]
    streets: Sequence[Street]  # the current address, and the one that was paid for
    opened_at: datetime
    replaced_streets: Sequence[Street] = ()  # the agent's, if the buyer changed it on the page
    placed_at: datetime | None = None
    delivered_at: datetime | None = None
    withdrawn_at: datetime | None = None
    serial: int = 0  # drawn when the payment began, so a late settlement keeps its rank
    repeat_of: str = ""
    dropped: set[str] = field(default_factory=set)  # withdrawn, cancelled or refunded items


def item_id(line: Mapping[str, Any]) -> str:
    return str(line.get("sku") or line.get("name"))


def items_of(lines: Iterable[Mapping[str, Any]]) -> Counter[str]:
    """Return each item's quantity. A merchant's own prices can split it over several lines."""
    items: Counter[str] = Counter()
    for line in lines:
        items[item_id(line)] += line["quantity"]
    return items


def repeated_items(
    purchase: ComparedPurchase, earlier: ComparedPurchase, *, any_item: bool = False
) -> set[str]:
    """Return the items that are bought twice. Without `any_item`, the baskets must be equal."""
    if _why_separate(purchase, earlier) or not (any_item or purchase.items == earlier.items):
        return set()
    return (purchase.items.keys() & earlier.items.keys()) - earlier.dropped - purchase.dropped


def are_duplicates(purchase: ComparedPurchase, other: ComparedPurchase) -> bool:
    """Whether either order repeats the other, and nobody asked for that."""
    return not why_intended(purchase, other) and bool(
        repeated_items(*_later_first(purchase, other))
    )


def why_intended(purchase: ComparedPurchase, other: ComparedPurchase) -> str:
    """Return why two orders of the same items count as separate purchases, or ""."""
    later, earlier = _later_first(purchase, other)
    if later.repeat_of or earlier.repeat_of == later.checkout_id:
        return "The buyer or their agent asked for a repeat."
    is_withdrawn = earlier.withdrawn_at and earlier.withdrawn_at < later.opened_at
    if is_withdrawn and earlier.dropped.issuperset(earlier.items):
        return "The buyer had withdrawn from the earlier order."
    return _why_separate(later, earlier)


def _why_separate(purchase: ComparedPurchase, earlier: ComparedPurchase) -> str:
    others = *earlier.streets, *earlier.replaced_streets
    if not any(street.may_be(other) for street in purchase.streets for other in others):
        return "The addresses differ."
    if not (earlier.placed_at and earlier.delivered_at):
        return ""
    is_reorder = purchase.opened_at > max(earlier.delivered_at, earlier.placed_at + RETRY_TIME)
    return "The earlier order had been delivered." if is_reorder else ""


def _later_first(*purchases: ComparedPurchase) -> list[ComparedPurchase]:
    return sorted(purchases, key=lambda each: (each.serial, each.opened_at), reverse=True)

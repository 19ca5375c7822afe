"""The amounts that a store's staff took off an order, beside Sarvex's refunds. Pure functions."""

from __future__ import annotations

from collections import Counter

from orders.base.shares import portion
from orders.core.store_changes import rounding_of
from orders.currencies import row_of
from orders.stores.records import OrderSnapshot, Refund, StoredOrder


def lowered_by(order: OrderSnapshot, stored: StoredOrder) -> int:
    """Return the amount by which staff lowered the total.

    A lower total alone is no proof: a store may round it, or not have added the order up yet.
    """
    if stored.edits is None or stored.total is None or stored.currency != order.currency:
        return 0
    lowered = max(order.total - stored.total, 0)
    rounding = rounding_of(order.currency, len(order.line_items))
    if order.quote is None:  # the store may have no decimals
        rounding = max(
            rounding, (len(order.line_items) + 2) * 10 ** row_of(order.currency).exponent // 2
        )
    is_repriced = lowered > rounding and (stored.is_paid or stored.edits.shipping)
    return lowered if is_repriced or any(stored.edits.removed.values()) else 0


def staff_entries(order: OrderSnapshot, stored: StoredOrder) -> dict[str, int]:
    """Return the lowered total and each staff refund, by a key that stays while the entry does."""
    if stored.currency != order.currency:
        return {}
    entries, seen = {"total": lowered_by(order, stored)}, Counter[int]()
    for refund in stored.refunds:
        if not refund.reference:
            seen[refund.amount] += 1
            entries[refund.stored_id or f"{refund.amount}.{seen[refund.amount]}"] = refund.amount
    return {key: amount for key, amount in entries.items() if amount > 0}


def excess_deducted(order: OrderSnapshot, stored: StoredOrder) -> int:
    """Return how much more the store has taken off the order than the buyer has got back."""
    return stored.refunded + lowered_by(order, stored) - order.refunded - order.refunded_offline


def is_for_other_items(refund: Refund, stored: StoredOrder) -> bool:
    """Whether Sarvex's refund and all staff entries name their units, and share none."""
    edits = stored.edits
    if edits is None or not edits.is_itemised or not any(part.quantity for part in refund.parts):
        return False
    taken = [*map(edits.units, range(len(refund.parts) - 1)), edits.shipping]
    return any(taken) and not any(n and p.amount for n, p in zip(taken, refund.parts, strict=True))


def doubled_refunds(order: OrderSnapshot, stored: StoredOrder) -> list[Refund]:
    """Return Sarvex's refunds that the store deducts twice, as staff also removed their items."""
    lowered = lowered_by(order, stored)
    if not (stored.edits and lowered and order.kept > 0):
        return []
    recorded = {(refund.reference, refund.amount) for refund in stored.refunds}
    written = [refund for refund in order.refunds if (refund.reference, refund.amount) in recorded]
    # A refund that was never written in full, or has yet to be, is the one for a removal.
    removed = Counter(stored.edits.removed)
    for refund in order.refunds:
        if refund not in written:
            removed -= _units(refund)
    for removal in order.items.removals if order.items else ():
        removed -= Counter({line.index: line.quantity for line in removal.lines})
    by_staff = sum(refund.amount for refund in stored.refunds if not refund.reference)
    excess = min(excess_deducted(order, stored) - order.refund_pending, lowered)
    rounding, doubled = rounding_of(order.currency, len(order.line_items)), []
    for refund in written:
        shared = removed & _units(refund)
        parts = refund.parts
        value = sum(portion(parts[i].amount, n, parts[i].quantity) for i, n in shared.items())
        if not (_units(refund) or by_staff) and abs(refund.amount - excess) <= rounding:
            value = refund.amount
        if excess > rounding and 0 < value <= excess + rounding:
            doubled.append(refund)
            removed, excess = removed - shared, excess - value
    return doubled


def _units(refund: Refund) -> Counter[int]:
    return +Counter({index: part.quantity for index, part in enumerate(refund.parts)})

"""The amounts that a store's staff took off an order, beside Sarvex's refunds. Pure functions."""

from __future__ import annotations

from collections import Counter
from itertools import accumulate

from orders.base.shares import portion
from orders.core.store_changes import rounding_of
from orders.currencies import row_of
from orders.stores.records import OrderSnapshot, Refund, StaffEdits, StoredOrder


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


def listed_offline(order: OrderSnapshot, stored: StoredOrder) -> int:
    """Return the money that was paid another way for something that the store has taken off.

    That is a refund that later bounced, a staff entry from before the payment, or a later entry
    of the same amount.
    """
    offline, known = order.refunded_offline, order.known_changes
    if not offline:
        return 0
    entries = staff_entries(order, stored)
    if known.entries:
        unlisted = known.unlisted
    elif stored.refunded + lowered_by(order, stored) == order.refunded + offline:
        unlisted = 0
    else:
        counted = {"", *(refund.reference for refund in order.refunds)}
        bounced = sum(entry.amount for entry in stored.refunds if entry.reference not in counted)
        unlisted = max(offline - bounced, 0)
    added = (amount - known.entries.get(key, 0) for key, amount in entries.items())
    return offline if unlisted in added else offline - unlisted


def excess_deducted(order: OrderSnapshot, stored: StoredOrder) -> int:
    """Return how much the store has taken off the order that the buyer has not got back."""
    repaid = order.refunded + listed_offline(order, stored)
    return stored.refunded + lowered_by(order, stored) - repaid


def separate_refunds(
    order: OrderSnapshot, stored: StoredOrder, absent: list[Refund]
) -> list[Refund]:
    """Return the `absent` refunds by item that match no staff entry by line or by amount."""
    entries, edits = staff_entries(order, stored), stored.edits or StaffEdits()
    if not entries:
        return []
    if any(edits.removed.values()) or edits.shipping:
        entries.pop("total", None)
    bare = [amount for key, amount in entries.items() if key not in edits.itemised]
    count, unmatched = len(order.line_items), []
    units = Counter({index: edits.units(index) for index in range(count)})
    by_amount = {index for index in edits.named if not units[index]}
    for refund in absent:
        taken = [*(units[i] or i in by_amount for i in range(count)), edits.shipping]
        shares_line = any(n and part.amount for n, part in zip(taken, refund.parts, strict=False))
        if shares_line and _units(refund):
            units -= _units(refund)
            continue
        if same := [amount for amount in bare if _may_be_same(order, refund, amount)]:
            bare.remove(same[0])
        else:
            unmatched.append(refund)
    # Either side may have made the same refund in several parts.
    entered, paid = set(accumulate(bare)), accumulate(refund.amount for refund in unmatched)
    matched = max((n for n, total in enumerate(paid, 1) if total in entered), default=0)
    return [refund for refund in unmatched[matched:] if _units(refund)]


def _may_be_same(order: OrderSnapshot, refund: Refund, entered: int) -> bool:
    """Staff may have entered the refund's items with or without their tax and the shipping."""
    lowest = highest = refund.amount
    if _units(refund):
        items = refund.parts[: len(order.line_items)]
        shipping = order.shipping_amount * order.total // max(order.total - order.tax_amount, 1)
        lowest = min(lowest, sum(part.amount - part.tax for part in items))
        highest = max(highest, sum(part.amount for part in items) + shipping)
    rounding = rounding_of(order.currency, len(order.line_items))
    return lowest - rounding <= entered <= highest + rounding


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
    has_staff_refund = any(refund.amount and not refund.reference for refund in stored.refunds)
    excess = min(excess_deducted(order, stored) - order.refund_pending, lowered)
    rounding, doubled = rounding_of(order.currency, len(order.line_items)), []
    for refund in written:
        shared = removed & _units(refund)
        parts = refund.parts
        value = sum(portion(parts[i].amount, n, parts[i].quantity) for i, n in shared.items())
        if refund.amount == excess and not (_units(refund) or has_staff_refund):
            value = refund.amount
        if excess > rounding and 0 < value <= excess + rounding:
            doubled.append(refund)
            removed, excess = removed - shared, excess - value
    return doubled


def _units(refund: Refund) -> Counter[int]:
    return +Counter({index: part.quantity for index, part in enumerate(refund.parts)})

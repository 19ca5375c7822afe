"""The amounts that a store's staff took off an order. Pure functions."""

from __future__ import annotations

from collections import Counter

from orders.accounting.store_changes import part_key, rounding_of
from orders.currencies import get_currency
from orders.stores.records import OrderSnapshot, StoredOrder

TOTAL = "total"


def lowered_by(order: OrderSnapshot, stored: StoredOrder) -> int:
    """Return the amount by which staff lowered the total.

    A lower total alone is no proof: a store may round it, or not have added the order up yet.
    """
    if stored.total is None or stored.currency != order.currency:
        return 0
    lowered = max(order.total - stored.total, 0)
    if stored.edits is None:
        return lowered if lowered == order.known_changes.entries.get(TOTAL) else 0
    rounding = rounding_of(order.currency, len(order.line_items))
    if order.quote is None:  # the store may have no decimals
        rounding = max(
            rounding, (len(order.line_items) + 2) * 10 ** get_currency(order.currency).exponent // 2
        )
    is_repriced = lowered > rounding and (stored.is_paid or stored.edits.shipping)
    return lowered if is_repriced or any(stored.edits.removed.values()) else 0


def staff_entries(order: OrderSnapshot, stored: StoredOrder) -> dict[str, int]:
    """Return the lowered total and each staff refund, by a key that stays while the entry does."""
    if stored.currency != order.currency:
        return {}
    entries, seen = {TOTAL: lowered_by(order, stored)}, Counter[int]()
    for refund in stored.refunds:
        if not refund.reference:
            seen[refund.amount] += 1
            entries[refund.stored_id or f"{refund.amount}.{seen[refund.amount]}"] = refund.amount
    return {key: amount for key, amount in entries.items() if amount > 0}


def entry_parts(order: OrderSnapshot, stored: StoredOrder) -> dict[str, int]:
    """Split the entries by line. The amount that is on no line keeps its entry's key."""
    by_line, parts = stored.edits.amounts if stored.edits else {}, {}
    rounding = rounding_of(order.currency, len(order.line_items))
    for key, entered in staff_entries(order, stored).items():
        rest = entered
        for index, amount in enumerate(by_line.get(key, ())):
            if amount > rounding:
                share = rest if amount + rounding >= rest else amount
                parts[part_key(key, index)] = share
                rest -= share
        parts[key] = rest
    return parts

"""The stock and discount codes that Sarvex has to adjust in a store. Pure functions."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from orders.accounting.split_refunds import RefundPart
from orders.accounting.store_lines import is_resent
from orders.base.order_items import ItemQuantity, Parcel
from orders.stores.records import OrderSnapshot, Progress, Refund, StoredOrder, StoredStatus

CODES = "codes"


def restocks(order: OrderSnapshot) -> list[Refund]:
    """Return a zero-amount refund for each removal that restocks units."""
    refunds = []
    for removal in order.items.removals if order.items else ():
        units = {line.index: line.restocked for line in removal.lines}
        counts = [units.get(index, 0) for index in range(len(order.line_items) + 1)]
        if any(counts):
            parts = _restocked_parts(counts)
            reference, reason = f"restock {removal.id}", "Items taken off the order"
            refunds.append(Refund(reference=reference, amount=0, reason=reason, parts=parts))
    return refunds


def unrecorded_restocks(order: OrderSnapshot, stored: StoredOrder) -> list[Refund]:
    """An unpaid or cancelled copy has no stock to put back."""
    if not stored.is_paid or stored.status == StoredStatus.CANCELLED:
        return []
    recorded = {refund.reference for refund in stored.refunds}
    # The store restocked the units that staff removed, and each explains only one of Sarvex's.
    removed, unrecorded = Counter(stored.edits.removed if stored.edits else {}), []
    removed += _units_of_lost_refunds(order, stored)
    for refund in (*order.refunds, *restocks(order)):
        if refund.reference not in recorded:
            units = Counter(dict(enumerate(part.quantity for part in refund.parts)))
            left, removed = units - removed, removed - units
            if left and not refund.amount:
                counts = [left[index] for index in units]
                unrecorded.append(replace(refund, parts=_restocked_parts(counts)))
    return unrecorded


def is_all_restocked(order: OrderSnapshot) -> bool:
    """Whether a free order has ended so that its copy can be cancelled, which restocks it all."""
    removals = order.items.removals if order.items else ()
    lines = (line for removal in removals for line in removal.lines)
    return order.is_emptied and all(line.restocked == line.quantity for line in lines)


def may_repeat_restock(order: OrderSnapshot) -> bool:
    """Whether units to restock may be in the store's record of a refund that a restore lost."""
    return any(refund.is_lost for refund in order.refunds) and bool(restocks(order))


def _units_of_lost_refunds(order: OrderSnapshot, stored: StoredOrder) -> Counter[int]:
    """Return the units off the copy that neither staff nor Sarvex's known items explain."""
    if not (stored.edits and stored.quantities and may_repeat_restock(order)):
        return Counter()
    units: Counter[int] = Counter()
    for index, item in enumerate(order.line_items):
        units[index] = item["quantity"] - stored.quantities[index] - stored.edits.units(index)
    recorded = {refund.reference for refund in stored.refunds}
    for refund in (*order.refunds, *restocks(order)):
        if refund.reference in recorded:
            units.subtract(dict(enumerate(part.quantity for part in refund.parts)))
    return +units


def _restocked_parts(counts: list[int]) -> tuple[RefundPart, ...]:
    return tuple(RefundPart(amount=0, tax=0, quantity=n, restocked=n) for n in counts)


def can_restock(stored: StoredOrder) -> bool:
    """Whether a zero-amount refund can safely restock the copy.

    A refund entered by staff may have restocked already. Once the order is fully refunded, the
    store would treat another refund as a full refund.
    """
    is_refunded = stored.status == StoredStatus.REFUNDED or stored.refunded >= (stored.total or 1)
    return not is_refunded and all(refund.reference for refund in stored.refunds)


def replacements(order: OrderSnapshot) -> list[Parcel]:
    parcels = order.shipping.parcels if order.shipping else ()
    return [parcel for parcel in parcels if is_resent(parcel)]


def deductions(parcel: Parcel) -> dict[str, ItemQuantity]:
    """Return a replacement's lines by the name of their adjustment."""
    items = [] if parcel.get("came_back") else parcel["line_items"]
    return {f"{parcel['id']}_{item['index']}": item for item in items}


def limited_codes(order: OrderSnapshot) -> list[str]:
    """List the returned discount codes that have a usage limit."""
    if not (order.quote and order.items and order.items.returned_codes):
        return []
    return [
        discount.code
        for discount in order.quote.discounts
        if (discount.uses_left, discount.buyer_uses_left) != (None, None)
    ]


def are_codes_due(order: OrderSnapshot, stored: StoredOrder) -> bool:
    """Whether a return of discount codes is unfinished, or due after a full refund."""
    if progress := stored.adjustments.get(CODES):
        return progress == Progress.STARTED
    return bool(limited_codes(order)) and stored.refunded == stored.total

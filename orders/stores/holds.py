"""Shipping holds and packing limits for a store, tracked in `StoreOrder.holds`.

Holds come from the order's last event, so every change to them schedules a sync.
"""

from __future__ import annotations

from dataclasses import replace
from secrets import token_hex

from orders.accounting.order_units import units_of
from orders.accounting.owed_units import owed_units
from orders.models import Order, StoreOrder
from orders.stores.leases import Lease
from orders.stores.records import HoldStatus, HoldsUpdate, StoredOrder
from orders.stores.staff_requests import holds_for_store
from orders.stores.writes import LeaseLost


def holds_update(lease: Lease, stored: StoredOrder) -> HoldsUpdate | None:
    """Return the update that an open copy should have, or None if it was never held.

    A hold can end and return, so each change gets a new reference, which is committed first. It is
    random, because a restore would repeat a counter. A hold that has become due gets one too, and
    so another note. Raises `LeaseLost`.
    """
    row, order = lease.row, lease.row.order
    update = _current(order)
    is_held = order.status in Order.UNSHIPPED and (update.holds or update.limits)
    if row.holds is None and not (is_held or stored.holds_reference):
        return None
    facts = _facts(update)
    if (
        not row.holds
        or row.holds != row.holds | facts
        or (stored.hold_status, stored.holds_reference) == (HoldStatus.DUE, row.holds["reference"])
    ):
        row.holds = {"reference": token_hex(4), **facts}
        if not lease.own_row.update(holds=row.holds):
            raise LeaseLost
    return replace(update, reference=row.holds["reference"])


def packed_units(order: Order, row: StoreOrder, stored: StoredOrder) -> dict[int, int]:
    """Return the units that the store shipped: all, unless it had confirmed packing limits."""
    units = {line.index: line.unshipped for line in units_of(order) if line.unshipped}
    if not row.holds or row.holds["reference"] != stored.holds_reference:
        return units
    limits = dict(row.holds["limits"])
    packed = {index: min(count, limits.get(index, count)) for index, count in units.items()}
    # If the limits allowed nothing but the store shipped anyway, assume that it shipped all.
    return {index: count for index, count in packed.items() if count} or units


def _current(order: Order) -> HoldsUpdate:
    limits, lines = _limits(order), units_of(order)
    omitted = {i: lines[i].ordered - lines[i].shipped - count for i, count in limits.items()}
    return HoldsUpdate(holds=holds_for_store(order), limits=limits, omitted=omitted)


def _facts(update: HoldsUpdate) -> dict[str, object]:
    return {
        "codes": [hold.code.value for hold in update.holds],
        "limits": [list(limit) for limit in update.limits.items()],
    }


def _limits(order: Order) -> dict[int, int]:
    """Return absolute quantities to pack, since the store may or may not have a bounced refund."""
    if order.status not in Order.UNSHIPPED:
        return dict.fromkeys(range(len(order.line_items)), 0)
    owed = owed_units(order)
    return {
        line.index: line.to_ship - owed.get(line.index, 0)
        for line in units_of(order)
        if line.removing or line.index in owed or (line.bounced > 0 and line.removed)
    }

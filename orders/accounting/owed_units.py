"""Unshipped units whose refund has failed. They stay out of parcels. Makes no query.

A failed refund releases its units, so that they can be refunded again. `Order.units_to_refund`
remembers how many of each line the merchant meant to take off the order.
"""

from __future__ import annotations

from orders.accounting.order_account import account_of
from orders.accounting.order_units import units_of
from orders.base.shares import prorate
from orders.models import Order


def keep_owed(order: Order) -> None:
    """Remember the units of the locked order's refunds. Call it before a failure releases them."""
    earlier = order.units_to_refund or [0] * len(order.line_items)
    counts = [max(earlier[line.index], line.removed + line.removing) for line in units_of(order)]
    order.units_to_refund = counts if any(counts) else None


def owed_units(order: Order) -> dict[int, int]:
    """Return the units that have been neither refunded again nor shipped, by their line's index."""
    if not order.units_to_refund:
        return {}
    counts = (
        min(intended - line.removed - line.removing, line.to_ship)
        for intended, line in zip(order.units_to_refund, units_of(order), strict=True)
    )
    return {index: count for index, count in enumerate(counts) if count > 0}


def is_only_owed(order: Order) -> bool:
    """Whether units are left to ship, and the refund of every one of them has failed."""
    owed = sum(owed_units(order).values())
    return owed > 0 and owed == sum(line.to_ship for line in units_of(order))


def may_be_for_goods(order: Order, amount_owed: int) -> bool:
    """Whether the unassigned part of an owed amount covers the price of an unshipped unit."""
    account, owed = account_of(order), owed_units(order)
    named, prices = 0, []
    for line in account.lines:
        share, withheld = account.ordered[line.index], owed.get(line.index, 0)
        named += prorate(share.total, withheld + max(line.bounced, 0), line.ordered, 1)
        if share.total and line.to_ship > withheld:
            prices.append(account.unit_price(line.index))
    unnamed = amount_owed - named
    return unnamed > 0 and any(unnamed >= price for price in prices)

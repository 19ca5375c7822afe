"""The Items card of a purchase's page."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from orders.accounting.line_stock import LineStock, stock_of
from orders.accounting.order_account import Account, account_of
from orders.accounting.owed_units import owed_units
from orders.accounting.paid_amounts import paid_amounts
from orders.accounting.price_rows import PriceLine, price_rows
from orders.accounting.shipments import is_pickup
from orders.currencies import format_amount
from orders.models import Order
from orders.purchases.purchases import Purchase


@dataclass(frozen=True, slots=True, kw_only=True)
class ItemRow:
    """`paid` is the line after discounts and with tax, if that differs from its listed total."""

    line: PriceLine
    paid: str
    counts: list[str]


def goods_context(purchase: Purchase) -> dict[str, Any]:
    checkout, order = purchase.checkout, purchase.order
    prices, paid = price_rows(checkout), paid_amounts(checkout).lines
    account = account_of(order) if order else None
    counts = [
        _counts(line, order, is_held=bool(purchase.state.holds), is_free=not share.total)
        for line, share in zip(stock_of(order) if order else (), paid, strict=False)
        if order
    ]
    if account and account.uncaptured:
        prices = replace(prices, included=[])  # the tax of the total, which was not charged
    unassigned = account.amount_unassigned if account else 0
    rows = [
        ItemRow(
            line=line,
            paid=""
            if share.total == line.amount
            else format_amount(share.total, checkout.currency),
            counts=counts[index] if counts else [],
        )
        for index, (line, share) in enumerate(zip(prices.lines, paid, strict=True))
    ]
    return {
        "goods": rows,
        "prices": prices,
        # An authorisation, a partial capture or an unpaid checkout has not paid these amounts.
        "is_paid_in_full": order is not None and order.amount_captured == order.amount_total,
        "captured": _captured(order, account) if order and account else [],
        "unassigned": format_amount(unassigned, checkout.currency) if unassigned else "",
        "awaits_stock": _awaits_catalogue_stock(purchase),
    }


def _captured(order: Order, account: Account) -> list[tuple[str, str]]:
    """Return the rows that follow the total of a partly captured order with tax."""
    if not (account.uncaptured and order.checkout.tax_amount):
        return []
    amounts = {"Captured": order.amount_captured, "Tax captured": account.tax_captured}
    return [(label, format_amount(amount, order.currency)) for label, amount in amounts.items()]


def _counts(line: LineStock, order: Order, *, is_held: bool, is_free: bool) -> list[str]:
    """Return text such as "1 shipped" for each state that some of a line's units are in."""
    units, has_refunds = line.units, order.amount_refunded or order.amount_refunded_offline
    owed = owed_units(order).get(units.index, 0)
    left = (units.to_ship - owed) * (order.status in Order.UNSHIPPED)
    is_due = order.status == Order.Status.CONFIRMED and not is_held
    done, due = ("collected", "to collect") if is_pickup(order) else ("shipped", "to ship")
    counts = (
        (units.shipped, done),
        (left, due if is_due else f"not {done}"),
        (units.released, "not charged"),
        (units.returned, "returned"),
        (units.refunded, "taken off" if is_free or not has_refunds else "refunded"),
        (line.restocked, "restocked"),
        (units.pending, "being refunded"),
        (units.bounced + owed, "with a failed refund"),
    )
    return [f"{number} {label}" for number, label in counts if number]


def _awaits_catalogue_stock(purchase: Purchase) -> bool:
    checkout, order = purchase.checkout, purchase.order
    if order is None or checkout.pricing is None or checkout.pricing_store_id is not None:
        return False
    return order.status == Order.Status.CREATED and not order.stock_available

"""The tax in opened and won disputes, calculated as in the Money movements export."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import itemgetter
from typing import Any

from orders import currencies
from orders.accounting.order_account import Account, SplitRefund
from orders.accounting.tax_by_rate import ByRate, OrderRates, Taxed, less, share_of
from orders.models import ExternalMovement, Order
from orders.reports.sales_tax import TaxBalance

WITHDRAWN, RETURNED = -1, 1


def dispute_taxes(
    order: Order, account: Account, rates: OrderRates, disputes: Sequence[Any]
) -> Iterator[tuple[str, int, int, ByRate]]:
    """Yield a dispute's id, `WITHDRAWN` or `RETURNED`, amount (capped at the sale) and rates.

    `disputes` are all of the order's `dated_disputes`. A dispute can exceed the unrefunded amount.
    """
    same_currency = [dispute for dispute in disputes if dispute.currency == order.currency]
    won = [dispute for dispute in same_currency if dispute.status == ExternalMovement.Status.WON]
    events = [(each.at, WITHDRAWN, each) for each in (*account.refunds, *same_currency)]
    events += [(max(each.updated_at, each.at), RETURNED, each) for each in won]
    total, step = (
        order.amount_captured or order.amount_total,
        currencies.get_currency(order.currency).step,
    )
    balance = TaxBalance.paid(total, account.tax_captured)
    left = held = rates.captured  # after refunds, and after disputes too
    amount_held = total
    for _, sign, event in sorted(events, key=itemgetter(0, 1)):
        if isinstance(event, SplitRefund):
            balance.refund(-event.amount, -event.tax)
            left, held = less(left, rates.refunds[event.id]), less(held, rates.refunds[event.id])
            amount_held -= sum(part.amount for part in event.parts)
            continue
        balance.move(sign * event.amount)
        amount = min(max(balance.kept, 0), balance.total)
        kept = Taxed(amount - balance.kept_tax, balance.kept_tax)
        after = share_of(left, kept, whole_net=balance.total - balance.tax, step=step)
        change = less(after, held) if sign == RETURNED else less(held, after)
        yield str(event.id), sign, sign * (amount - amount_held), change
        held, amount_held = after, amount

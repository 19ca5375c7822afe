"""The tax in refunds that were paid another way."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from copy import copy
from datetime import UTC, datetime

from orders.accounting.order_account import OFFLINE, SplitRefund, account_of
from orders.accounting.refund_records import orders_with_accounts
from orders.accounting.tax_by_rate import ByRate, less, tax_by_rate
from orders.models import OfflineRefund

OFFLINE_REFUND = "offline_refund"
# They are split after the provider's refunds, whose tax is in receipts, stores and Money movements.
LAST = datetime.max.replace(tzinfo=UTC)


def offline_taxes(order_ids: Collection[str]) -> Iterator[tuple[str, int, ByRate]]:
    """Yield each offline refund's id, its amount capped at the sale, and its rates.

    An `Account` stores only their sum, so each gets the tax that it adds to the earlier ones.
    """
    refunds = defaultdict(list)
    for refund in OfflineRefund.objects.filter(order__in=order_ids).order_by("created_at", "id"):
        refunds[refund.order_id].append(refund)
    for order, account in orders_with_accounts(order_ids):
        kept, total = sum(part.total for part in account.kept), 0
        earlier: ByRate = {}
        for count, refund in enumerate(refunds[order.id], start=1):
            amount = min(refund.amount, kept - total)
            total += amount
            paid = SplitRefund(id=OFFLINE, reference=OFFLINE, amount=total, at=LAST)
            before, later = copy(order), {each.items_id for each in refunds[order.id][count:]}
            before.item_refunds = [e for e in order.item_refunds or () if e["id"] not in later]
            rates = tax_by_rate(order.checkout, account_of(before, [*account.history, paid]))
            yield str(refund.id), amount, less(rates.refunds[OFFLINE], earlier)
            earlier = rates.refunds[OFFLINE]

"""Sum the tax of payments, refunds or disputes by day, country and rate.

PostgreSQL sums the rows for an order's full amount. Partial amounts need the order's `Account`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

import orjson
from django.contrib.postgres.aggregates import ArrayAgg
from django.db.models import Case, Count, F, Q, QuerySet, Sum, TextField, Value, When
from django.db.models.fields.json import KT
from django.db.models.functions import Coalesce

from orders.accounting.refund_records import orders_with_accounts
from orders.accounting.tax_by_rate import UNTAXED, ByRate, Taxed, stated_rates, tax_by_rate
from orders.models import Order
from orders.purchases.purchase_dates import dated_disputes
from orders.reports.dispute_taxes import dispute_taxes
from orders.reports.offline_taxes import OFFLINE_REFUND, offline_taxes

BATCH_SIZE = 2000
Day = tuple[Any, ...]


class RateSum(NamedTuple):
    """Signed minor units. `rate` is a percentage, empty if not stated, and None without tax."""

    country: str
    rate: str | None
    has_net: bool
    net: int
    tax: int


def daily_taxes(
    rows: QuerySet[Any], columns: tuple[str, ...], *, sign: int, kind: str
) -> dict[Day, list[RateSum]]:
    """Return the rows' sums for each value of `columns`. `sign` is 1 where the merchant gains."""
    sums: dict[Day, dict[tuple[str, str | None, bool], list[int]]] = defaultdict(dict)

    def add(day: Day, country: str, rates: ByRate) -> None:
        for rate, taxed in rates.items():
            key = country, None if rate == UNTAXED else rate.percentage, rate.has_net
            known = sums[day].setdefault(key, [0, 0])
            known[0] += sign * taxed.net
            known[1] += sign * taxed.tax

    bucket_by_id, order_ids = {}, set()
    are_disputes, are_offline = kind == "dispute", kind == OFFLINE_REFUND
    for group in _groups(rows, columns, splits_all=are_disputes or are_offline):
        day, (country, lines, whole_total, tax, count, total, ids, orders) = group[:-8], group[-8:]
        lines = orjson.loads(lines or "[]")
        if whole_total is None and (tax or lines):
            # Unallocated amounts have no tax, such as a refund in another currency.
            add(day, country, {UNTAXED: Taxed(total)})
            bucket_by_id.update(dict.fromkeys(map(str, ids), (day, country)))
            order_ids.update(orders)
        else:
            whole = Taxed(total - tax * count, tax * count)
            add(day, country, stated_rates(lines, whole, count=count))
    ids = sorted(order_ids)
    for start in range(0, len(ids), BATCH_SIZE):
        batch = ids[start : start + BATCH_SIZE]
        splits = offline_taxes(batch) if are_offline else _split(batch, sign * are_disputes)
        for row_id, amount, rates in splits:
            if row_id in bucket_by_id:
                add(*bucket_by_id[row_id], rates)
                add(*bucket_by_id[row_id], {UNTAXED: Taxed(-amount)})
    return {
        day: [RateSum(*key, net, tax) for key, (net, tax) in rates.items() if net or tax]
        for day, rates in sums.items()
    }


def _groups(rows: QuerySet[Any], columns: tuple[str, ...], *, splits_all: bool) -> Any:
    """Group the rows whose orders have the same country and the same amounts at each rate."""
    if rows.model is Order:
        order, amount, is_whole = "", "amount_captured", Q(amount_captured=F("amount_total"))
    else:
        order, amount = "order__", "amount"
        is_whole = Q(
            amount=F("order__amount_total"),
            amount__gte=F("order__amount_refunded"),
            currency=F("order__currency"),
        )
    if splits_all:
        is_whole = Q(amount=0)  # none: each depends on its order's refunds
    tax = f"{order}checkout__tax_amount"
    # The checkout's address set the tax. The order's can be corrected later.
    groups = (
        rows.alias(
            quoted_to=F(f"{order}checkout__shipping_address"),
            sent_to=F(f"{order}shipping_address"),
            pricing=F(f"{order}checkout__pricing"),
        )
        .annotate(
            country=Coalesce(
                KT("quoted_to__country"),
                KT("sent_to__country"),
                Value(""),
                output_field=TextField(),
            ),
            tax_lines=KT("pricing__quote__reference___added__tax_lines"),  # see `Quote.dump`
            whole_total=Case(
                When(is_whole & Q(**{tax: 0}), then=F(tax)), When(is_whole, then=F(amount))
            ),
        )
        .values_list(*columns, "country", "tax_lines", "whole_total", tax)
    )
    return groups.order_by().annotate(
        number=Count("*"),
        total=Sum(amount),
        split_rows=ArrayAgg("pk", filter=~is_whole),
        split_orders=ArrayAgg(f"{order}pk", filter=~is_whole),
    )


def _split(order_ids: Collection[str], dispute_sign: int) -> Iterator[tuple[str, int, ByRate]]:
    """Yield the id, amount and rates of the orders' payments and refunds, or of their disputes."""
    disputes = defaultdict(list)
    for dispute in dated_disputes().filter(order__in=order_ids) if dispute_sign else ():
        disputes[dispute.order_id].append(dispute)
    for order, account in orders_with_accounts(order_ids):
        rates = tax_by_rate(order.checkout, account)
        if dispute_sign:
            for name, sign, amount, part in dispute_taxes(
                order, account, rates, disputes[order.id]
            ):
                if sign == dispute_sign:
                    yield name, amount, part
            continue
        yield order.id, sum(part.total for part in account.captured), rates.captured
        for refund in account.history:
            yield refund.id, sum(part.amount for part in refund.parts), rates.refunds[refund.id]

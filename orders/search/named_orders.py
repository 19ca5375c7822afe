"""Orders by what people call them: the merchant's own number, our id, or the end of our id."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence

from django.db.models import Q, QuerySet
from django.db.models.functions import Right

from orders.base.inline import Inline
from orders.models import Order
from orders.search.merchant_scope import owned_by, probing

ORDER_ID = re.compile(r"[0-9a-f]{24}")
END_OF_ID = re.compile(r"[0-9a-f]{6,23}")


def orders_by_name(
    names: Iterable[str], *, merchants: Sequence[str] | None
) -> dict[str, list[Order]]:
    """Return the orders that each name means; none where nothing is called so.

    A name is an id or a merchant's own number first. Only of orders that are to be shipped the end
    of the id is enough.
    """
    wanted = {name for name in names if name}
    rows = Order.objects.select_related("merchant", "checkout").filter(owned_by(merchants))
    ids = {name.lower(): name for name in wanted if ORDER_ID.fullmatch(name.lower())}
    found: dict[str, list[Order]] = defaultdict(list)
    for order in rows.filter(pk__in=sorted(ids)):
        found[ids[order.id]].append(order)
    for order in rows.filter(
        probing(merchants), merchant_order_id__in=sorted(wanted - found.keys())
    ):
        found[str(order.merchant_order_id)].append(order)
    ends = {
        name.lower(): name for name in wanted - found.keys() if END_OF_ID.fullmatch(name.lower())
    }
    for order, end in _ending(rows, ends):
        found[ends[end]].append(order)
    return found


def _ending(rows: QuerySet[Order], ends: Iterable[str]) -> list[tuple[Order, str]]:
    """Return the orders to ship whose ids end so, each with its end."""
    lengths = sorted({len(end) for end in ends})
    if not lengths:
        return []
    condition = Q()
    for length in lengths:
        rows = rows.annotate(**{f"end_{length}": Right("id", length)})
        condition |= Q(**{f"end_{length}__in": [end for end in ends if len(end) == length]})
    waiting = rows.filter(condition, status=Inline(Order.Status.CONFIRMED))
    return [
        (order, order.id[-length:])
        for order in waiting
        for length in lengths
        if order.id[-length:] in set(ends)
    ]

"""Find orders by order number, id or id suffix."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence

from django.db.models import Q, QuerySet
from django.db.models.functions import Right

from orders.base.inline import Inline
from orders.base.order_numbers import serial_in, toggle_hash_prefix
from orders.models import Order
from orders.search.merchant_scope import is_among, owned_by, probing

ORDER_ID = re.compile(r"[0-9a-f]{24}")
END_OF_ID = re.compile(r"[0-9a-f]{6,23}")


def orders_by_name(
    names: Iterable[str], *, merchants: Sequence[str] | None
) -> dict[str, list[Order]]:
    """Return the orders that match each name, if any.

    A name is an id or a displayed order number, with or without its #. An id suffix matches only
    orders that await shipping. The caller must reject a name that matches several orders.
    """
    wanted = {name for name in names if name}
    rows = Order.objects.filter(owned_by(merchants)).defer("search").prefetch_related("merchant")
    ids = {name.lower(): name for name in wanted if ORDER_ID.fullmatch(name.lower())}
    matches = {ids[order.id]: [order] for order in rows.filter(pk__in=sorted(ids))}
    numbers = wanted - matches.keys()
    probed = rows.filter(probing(merchants))
    own: dict[str | None, list[Order]] = defaultdict(list)
    spellings = {*numbers, *map(toggle_hash_prefix, numbers)}
    for order in probed.filter(is_among("merchant_order_id", spellings)):
        own[order.merchant_order_id].append(order)
    # An order that has or awaits a store's number does not count by its serial: in the store's
    # exports, that number means another order.
    serials = {serial for name in numbers if (serial := serial_in(name))}
    by_serial: dict[int | None, list[Order]] = defaultdict(list)
    has_no_number = Q(merchant_order_id=None) | Q(merchant_order_id="")
    for order in probed.filter(has_no_number, serial__in=sorted(serials), store_order=None):
        by_serial[order.serial].append(order)
    suffixes = {name.lower() for name in numbers - own.keys() if END_OF_ID.fullmatch(name.lower())}
    by_suffix: dict[str, list[Order]] = defaultdict(list)
    for order, suffix in _by_id_suffix(rows, suffixes):
        by_suffix[suffix].append(order)
    for name in numbers:
        orders = own.get(name) or [*own[toggle_hash_prefix(name)], *by_suffix[name.lower()]]
        if orders := list(dict.fromkeys([*orders, *by_serial[serial_in(name)]])):
            matches[name] = orders
    return matches


def _by_id_suffix(rows: QuerySet[Order], suffixes: set[str]) -> list[tuple[Order, str]]:
    """Return the orders to ship whose ids have these suffixes, each with its suffix."""
    lengths = sorted({len(suffix) for suffix in suffixes})
    if not lengths:
        return []
    condition = Q()
    for length in lengths:
        rows = rows.annotate(**{f"end_{length}": Right("id", length)})
        condition |= Q(
            **{f"end_{length}__in": [suffix for suffix in suffixes if len(suffix) == length]}
        )
    waiting = rows.filter(condition, status=Inline(Order.Status.CONFIRMED))
    return [
        (order, order.id[-length:])
        for order in waiting
        for length in lengths
        if order.id[-length:] in suffixes
    ]

"""Match many orders with their likely duplicates, in time proportional to their number.

No index holds the cart. A look-up for each order would read its buyer's whole day each time, and a
purchasing agent places tens of thousands of orders under one email. So PostgreSQL reads a buyer's
orders once, and they are grouped here by cart, price and buyer. The repeat rule decides each pair.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection
from datetime import datetime, timedelta
from functools import cache
from typing import Any, NamedTuple

from django.db.models import Case, F, Func, Q, TextField, When
from django.db.models.functions import Coalesce
from psycopg.types.json import Jsonb

from orders.anomalies.same_buyer import INDEXED_KEYS, RULES, Identity, PaymentMethod
from orders.base.inline import sql_of
from orders.core.buyers.compared_purchases import read_compared
from orders.core.mode_filters import IS_COUNTED
from orders.core.rules.repeat_rules import WINDOW, are_duplicates
from orders.models import Order
from orders.models.compiled import fetch

DAY = WINDOW
REVERSED_STATUSES = (Order.Status.CANCELLED, Order.Status.REFUNDED)
# Orders whose money is, or may be, with the merchant, and is not being refunded in full.
ACTIVE_ORDERS = (
    Order.objects.filter(IS_COUNTED)
    .exclude(status__in=REVERSED_STATUSES)
    .exclude(
        amount_captured__gt=0,
        amount_captured__lte=F("amount_refunded")
        + F("amount_refund_pending")
        + F("amount_refunded_offline"),
    )
    .exclude(amount_total=0)
)
# A store numbers a new order, so such an order never pays for an earlier one. A merchant's own
# `merchant_order_id` can refer to an order in its current store, but not in a former one.
NUMBERED_BY_MERCHANT = Q(metadata__has_key="merchant_order_id") & ~Q(metadata__merchant_order_id="")
# With this many candidates, most new orders have a match within the last few minutes.
BUSY_THRESHOLD = 1_000
BUSY_WINDOW = timedelta(minutes=10)
# How far back a group is searched. One gift can go to thousands of addresses.
MAX_NEIGHBOURS = 10
_DETAILS = tuple(dict.fromkeys(name for rule in RULES for name in rule.details))


def order_identity(field: Any = F) -> Identity:
    """Return an order's identity; with `OuterRef`, that of the outer query's order."""
    return Identity.of(
        buyer=field("buyer"),
        address=field("shipping_address"),
        payment_method=PaymentMethod(field("pk")),
    )


class Earlier(NamedTuple):
    """The order that another one repeats."""

    order_id: str
    checkout_id: str


def repeats_within(*, since: datetime, merchant_id: str | None) -> dict[str, Earlier]:
    """Map each order to its latest match in the previous day. Both are after `since`."""
    statement = _similar_statement(_after(merchant_id))
    return _Orders(fetch(statement, {"since": since, "merchant": merchant_id})).repeats(since, DAY)


def repeats_after(*, since: datetime, merchant_id: str | None) -> dict[str, Earlier]:
    """Map each order after `since` to its latest match in the previous day."""
    statement = _neighbours_statement(f"{_after(merchant_id)} AND NOT %(matched)s::jsonb ? id")

    def read(span: timedelta, matched: Collection[str] = (), limit: int | None = None) -> _Orders:
        values = {"since": since, "merchant": merchant_id, "span": span, "limit": limit}
        return _Orders(fetch(statement, values | {"matched": Jsonb(dict.fromkeys(matched))}))

    orders = read(DAY, limit=BUSY_THRESHOLD)
    if len(orders.rows) < BUSY_THRESHOLD:
        return orders.repeats(since, DAY)
    close = read(BUSY_WINDOW).repeats(since, BUSY_WINDOW)
    return read(DAY, matched=close).repeats(since, DAY) | close


def matches_of(order_ids: Collection[str], *, limit: int) -> dict[str, set[str]]:
    """Return each order's matches, if any: the nearest `limit` for each rule and side."""
    values = {"ids": list(order_ids), "span": DAY, "limit": None}
    orders = _Orders(fetch(_neighbours_statement("id = ANY(%(ids)s::text[])"), values))
    wanted = set(order_ids)
    matches = {row.id: orders.around(row, limit) for row in orders.rows if row.id in wanted}
    return {order_id: ids for order_id, ids in matches.items() if ids}


class _Row(NamedTuple):
    position: int
    id: str
    checkout_id: str
    created_at: datetime
    key: str
    purchase: str
    # The groups that contain its matches.
    groups: list[list[int]]


class _Orders:
    """Orders by time. A group lists the positions of orders with equal items and buyer."""

    def __init__(self, rows: list[tuple[Any, ...]]) -> None:
        self.rows: list[_Row] = []
        groups: dict[tuple[Any, ...], list[int]] = defaultdict(list)
        for position, (order_id, checkout_id, at, key, purchase, *columns) in enumerate(rows):
            goods, buyer = tuple(columns[:4]), dict(zip(_DETAILS, columns[4:], strict=True))
            match_groups = []
            for rule in RULES:
                details = tuple(buyer[name] for name in rule.details)
                if None in details:
                    continue
                # The second group finds a repeat behind many orders to other streets.
                for street in {None, buyer["street_beside_name"] or buyer["name"]}:
                    group = groups[goods, rule, details, street]
                    group.append(position)
                    if not rule.allows_other_email:
                        without_email = groups[goods, rule, details, street, None]
                        if buyer["email"] is None:
                            without_email.append(position)
                        else:  # the first rule finds those with the same email
                            group = without_email
                    match_groups.append(group)
            self.rows.append(_Row(position, order_id, checkout_id, at, key, purchase, match_groups))

    def repeats(self, since: datetime, span: timedelta) -> dict[str, Earlier]:
        candidates = [(row, self._before(row, span)) for row in self.rows if row.created_at > since]
        ids = {each.id for row, others in candidates if others for each in (row, *others)}
        purchases, repeats = read_compared(ids), {}
        for row, others in candidates:
            for other in others:
                if are_duplicates(purchases[row.id], purchases[other.id]):
                    repeats[row.id] = Earlier(other.id, other.checkout_id)
                    break
        return repeats

    def around(self, row: _Row, limit: int) -> set[str]:
        positions: set[int] = set()
        for group in row.groups:
            start, end = bisect_left(group, row.position), bisect_right(group, row.position)
            positions.update(group[max(start - limit, 0) : end + limit])
        first, last = row.created_at - DAY, row.created_at + DAY
        others = (self.rows[position] for position in positions)
        return {
            each.id for each in others if each.key != row.key and first < each.created_at < last
        }

    def _before(self, row: _Row, span: timedelta) -> list[_Row]:
        """Return the orders that the row may repeat, latest first."""
        positions: set[int] = set()
        for group in row.groups:
            end = bisect_left(group, row.position)
            positions.update(group[max(end - MAX_NEIGHBOURS, 0) : end])
        first = row.created_at - span
        # Two payments for one merchant order are an anomaly of their own.
        return [
            other
            for other in (self.rows[position] for position in sorted(positions, reverse=True))
            if other.created_at > first and other.key != row.key and other.purchase != row.purchase
        ]


class _Cart(Func):
    """A 64-bit hash of line items, whatever their order."""

    template = (
        "(SELECT coalesce(sum(DISTINCT jsonb_hash_extended(line, 0)), 0)::text"
        " FROM jsonb_array_elements(%(expressions)s) line)"
    )
    output_field = TextField()


@cache
def _orders() -> str:
    """Return `ACTIVE_ORDERS` as a subquery. PostgreSQL computes only the columns that are used."""
    buyer = order_identity()
    rows = ACTIVE_ORDERS.order_by().values_list(
        *("id", "checkout", "created_at", "idempotency_key"),
        Coalesce(Case(When(NUMBERED_BY_MERCHANT, then="merchant_order_id")), "id"),
        *("merchant", "currency", "amount_total", _Cart("line_items")),
        *(getattr(buyer, name) for name in _DETAILS),
    )
    return (
        f"({sql_of(rows)}) AS orders (id, checkout, created_at, key, purchase,"
        f" merchant, currency, amount, cart, {', '.join(_DETAILS)})"
    )


def _after(merchant_id: str | None) -> str:
    return "created_at > %(since)s" + (
        "" if merchant_id is None else " AND merchant = %(merchant)s"
    )


@cache
def _similar_statement(condition: str) -> str:
    """Select the orders that share their price and an indexed key with another of them."""
    is_shared = " OR ".join(
        f"{key} IS NOT NULL AND count(*) OVER (PARTITION BY merchant, amount, {key}) > 1"
        for key in INDEXED_KEYS
    )
    return f"""
        SELECT * FROM {_orders()} WHERE id = ANY(ARRAY(
            SELECT id FROM (
                SELECT id, {is_shared} AS is_shared FROM (
                    SELECT id, merchant, amount, email, phone, name FROM {_orders()}
                    WHERE {condition} OFFSET 0
                ) recent
            ) counted WHERE is_shared
        )) ORDER BY created_at, id
    """  # noqa: S608 (no user input)


@cache
def _neighbours_statement(condition: str) -> str:
    """Select some orders and those within `span` that may match them; `limit` is for each buyer.

    The price and the cart are looked up in JSON objects, because PostgreSQL scans an array.
    """
    neighbours = " UNION ".join(
        f"""
        SELECT unnest(ids) FROM (
            SELECT ARRAY(
                SELECT id FROM {_orders()}
                WHERE merchant = buyer.merchant AND {key} = buyer.{key}
                    AND created_at > buyer.first - %(span)s AND created_at < buyer.last + %(span)s
                    AND CASE WHEN buyer.amounts ? amount::text THEN buyer.carts ? cart END
                LIMIT %(limit)s
            ) AS ids FROM (
                SELECT merchant, {key}, min(created_at) AS first, max(created_at) AS last,
                    jsonb_object_agg(amount, true) AS amounts, jsonb_object_agg(cart, true) AS carts
                FROM subject WHERE {key} IS NOT NULL GROUP BY merchant, {key}
            ) buyer OFFSET 0
        ) alike WHERE cardinality(ids) > 1
        """  # noqa: S608 (no user input)
        for key in INDEXED_KEYS
    )
    return f"""
        WITH subject AS MATERIALIZED (
            SELECT merchant, created_at, amount, cart, email, phone, name FROM {_orders()}
            WHERE {condition}
        )
        SELECT * FROM {_orders()} WHERE id = ANY(ARRAY({neighbours})) ORDER BY created_at, id
    """  # noqa: S608 (no user input)

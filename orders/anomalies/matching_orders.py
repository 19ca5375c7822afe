"""The search for likely duplicates, which serves the shipping hold, the order page and the scan.

No index holds the cart. A look-up for each order would read its buyer's whole day each time, and a
purchasing agent places tens of thousands of orders under one email. So PostgreSQL reads a buyer's
orders once, and they are grouped here by cart, price and buyer. The repeat rule decides each pair.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Collection
from datetime import datetime
from functools import cache
from typing import Any, NamedTuple

from django.db.models import Case, F, Func, Q, TextField, When
from django.db.models.functions import Coalesce

from orders.accounting.refunds_owed import IS_REFUNDED_OR_PENDING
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
    .exclude(IS_REFUNDED_OR_PENDING)
    .exclude(amount_total=0)
)
# A store numbers a new order, so such an order never pays for an earlier one. A merchant's own
# `merchant_order_id` can refer to an order in its current store, but not in a former one.
NUMBERED_BY_MERCHANT = Q(metadata__has_key="merchant_order_id") & ~Q(metadata__merchant_order_id="")
# How many orders with the same buyer, cart and price are compared on each side of an order. Those
# to its own street have a separate allowance, because one gift can go to thousands of addresses.
MAX_NEIGHBOURS = 50
_DETAILS = tuple(dict.fromkeys(name for rule in RULES for name in rule.details))


class Earlier(NamedTuple):
    """The order that another one repeats."""

    order_id: str
    checkout_id: str


class _Row(NamedTuple):
    position: int
    id: str
    checkout_id: str
    created_at: datetime
    key: str
    purchase: str
    # The groups that contain its matches.
    groups: list[list[int]]


class Matches:
    """Some orders, the subjects, and those that may match them, by time.

    The subjects are given by `ids`, or else are all orders after `since`. Unless `whole_day` is
    set, only a busy buyer's nearest orders are read, and `unfinished` names the affected subjects.
    """

    def __init__(
        self,
        ids: Collection[str] = (),
        *,
        since: datetime | None = None,
        merchant_id: str | None = None,
        active_only: bool = True,
        whole_day: bool = False,
    ) -> None:
        condition = "created_at > %(since)s" if since else "id = ANY(%(ids)s::text[])"
        condition += "" if merchant_id is None else " AND merchant = %(merchant)s"
        values = {"ids": list(ids), "since": since, "merchant": merchant_id, "day": DAY}
        limit = None if whole_day else MAX_NEIGHBOURS
        self.rows: list[_Row] = []
        self.subjects: list[_Row] = []
        self.unfinished: set[str] = set()
        # A group lists the positions of orders with equal items, price and buyer.
        self._groups: dict[tuple[Any, ...], list[int]] = defaultdict(list)
        found = fetch(_statement(condition, active_only), values | {"limit": limit})
        for is_subject, is_cut, order_id, checkout_id, at, key, purchase, *columns in found:
            row = _Row(len(self.rows), order_id, checkout_id, at, key, purchase, [])
            self._add(row, tuple(columns[:4]), dict(zip(_DETAILS, columns[4:], strict=True)))
            if is_subject:
                self.subjects.append(row)
                if is_cut:
                    self.unfinished.add(order_id)

    def _add(self, row: _Row, goods: tuple[Any, ...], buyer: dict[str, str | None]) -> None:
        self.rows.append(row)
        for rule in RULES:
            details = tuple(buyer[name] for name in rule.details)
            if None in details:
                continue
            # The second group finds a repeat behind many orders to other streets.
            for street in {None, buyer["street_beside_name"] or buyer["name"]}:
                group = self._groups[goods, rule, details, street]
                group.append(row.position)
                if not rule.allows_other_email:
                    without_email = self._groups[goods, rule, details, street, None]
                    if buyer["email"] is None:
                        without_email.append(row.position)
                    else:  # the first rule finds those with the same email
                        group = without_email
                row.groups.append(group)

    @property
    def is_crowded(self) -> bool:
        """Whether a subject may have more matches than are compared."""
        return any(len(group) > MAX_NEIGHBOURS for row in self.subjects for group in row.groups)

    def around(self) -> dict[str, set[str]]:
        """Return the ids of each subject's matches, if it has any."""
        ids = {row.id: {each.id for each in self._near(row, later=True)} for row in self.subjects}
        return {order_id: others for order_id, others in ids.items() if others}

    def repeats(self) -> dict[str, Earlier]:
        """Map each subject to the latest order that it repeats."""
        candidates = [(row, self._near(row, later=False)) for row in self.subjects]
        ids = {each.id for row, others in candidates if others for each in (row, *others)}
        purchases, repeats = read_compared(ids), {}
        for row, others in candidates:
            for other in others:
                # Two payments for one merchant order are an anomaly of their own.
                is_separate = other.purchase != row.purchase
                if is_separate and are_duplicates(purchases[row.id], purchases[other.id]):
                    repeats[row.id] = Earlier(other.id, other.checkout_id)
                    break
        return repeats

    def _near(self, row: _Row, *, later: bool) -> list[_Row]:
        """Return the row's matches in the day before, and perhaps the day after; latest first."""
        positions: set[int] = set()
        for group in row.groups:
            start = bisect_left(group, row.position)
            end = bisect_right(group, row.position) + MAX_NEIGHBOURS if later else start
            positions.update(group[max(start - MAX_NEIGHBOURS, 0) : end])
        first, last = row.created_at - DAY, row.created_at + DAY
        others = (self.rows[position] for position in sorted(positions, reverse=True))
        return [each for each in others if each.key != row.key and first < each.created_at < last]


def find[Result](
    nearest: Matches, pick: Callable[[Matches], dict[str, Result]]
) -> dict[str, Result]:
    """Return `pick`'s result by order id. A read that was cut short proves no absence."""
    found = pick(nearest)
    rest = nearest.unfinished - found.keys()
    return found | pick(Matches(rest, whole_day=True)) if rest else found


class _Cart(Func):
    """A 64-bit hash of line items, whatever their order."""

    template = (
        "(SELECT coalesce(sum(DISTINCT jsonb_hash_extended(line, 0)), 0)::text"
        " FROM jsonb_array_elements(%(expressions)s) line)"
    )
    output_field = TextField()


def _orders(active_only: bool) -> str:
    """Return the orders as a subquery. PostgreSQL computes only the columns that are used."""
    buyer = Identity.of(
        buyer=F("buyer"), address=F("shipping_address"), payment_method=PaymentMethod(F("pk"))
    )
    orders = ACTIVE_ORDERS if active_only else Order.objects.filter(IS_COUNTED)
    rows = orders.order_by().values_list(
        *("id", "checkout", "created_at", "idempotency_key"),
        Coalesce(Case(When(NUMBERED_BY_MERCHANT, then="merchant_order_id")), "id"),
        *("merchant", "currency", "amount_total", _Cart("line_items")),
        *(getattr(buyer, name) for name in _DETAILS),
    )
    return (
        f"({sql_of(rows)}) AS orders (id, checkout, created_at, key, purchase,"
        f" merchant, currency, amount, cart, {', '.join(_DETAILS)})"
    )


@cache
def _statement(condition: str, active_only: bool) -> str:
    """Select the subjects that may have a match, and their buyers' orders of the same cart.

    The price and the cart are looked up in JSON objects, because PostgreSQL scans an array. From a
    day after `since`, every match is a subject too, so a buyer without two equal prices has none.
    """
    orders = _orders(active_only)
    alike = f"""
        SELECT id FROM {orders} WHERE merchant = buyer.merchant AND <key> = buyer.<key>
        AND CASE WHEN buyer.amounts ? amount::text THEN buyer.carts ? cart END
    """  # noqa: S608 (no user input)
    by_key = f"""
        SELECT unnest(subjects || earlier || later) AS id,
            greatest(cardinality(earlier) - cardinality(subjects), cardinality(later))
                = %(limit)s::integer AS is_cut
        FROM (
            SELECT subjects, ARRAY(
                {alike} AND created_at > buyer.first - %(day)s AND created_at <= buyer.last
                ORDER BY created_at DESC LIMIT cardinality(buyer.subjects) + %(limit)s::integer
            ) AS earlier, ARRAY(
                {alike} AND created_at > buyer.last AND created_at < buyer.last + %(day)s
                ORDER BY created_at LIMIT %(limit)s::integer
            ) AS later FROM (
                SELECT merchant, <key>, min(created_at) AS first, max(created_at) AS last,
                    array_agg(id) AS subjects,
                    jsonb_object_agg(amount, true) AS amounts, jsonb_object_agg(cart, true) AS carts
                FROM subject WHERE <key> IS NOT NULL GROUP BY merchant, <key>
                HAVING count(DISTINCT amount) < count(*)
                    OR (min(created_at) < %(since)s::timestamptz + %(day)s) IS NOT false
            ) buyer OFFSET 0
        ) alike WHERE cardinality(earlier || later) > 1
    """  # noqa: S608 (no user input)
    found = " UNION ALL ".join(by_key.replace("<key>", key) for key in INDEXED_KEYS)
    return f"""
        WITH subject AS MATERIALIZED (
            SELECT id, merchant, created_at, amount, cart, email, phone, name FROM {orders}
            WHERE {condition}
        )
        SELECT {condition}, is_cut, orders.* FROM (
            SELECT id AS found_id, bool_or(is_cut) AS is_cut FROM ({found}) ids GROUP BY id
        ) found, LATERAL (SELECT * FROM {orders} WHERE id = found_id OFFSET 0) orders
        ORDER BY created_at, id
    """  # noqa: S608 (no user input)

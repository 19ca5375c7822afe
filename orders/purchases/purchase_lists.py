"""List orders, and payment attempts without an order, merged by time.

Run these queries inside `page_query_plan`, or PostgreSQL may read every row. Checkouts without a
payment attempt are not listed.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import reduce
from operator import itemgetter, or_
from typing import Any

from django.contrib.postgres.fields import ArrayField
from django.db.models import (
    Exists,
    Expression,
    F,
    OuterRef,
    Q,
    QuerySet,
    Subquery,
    TextField,
    Value,
)
from django.db.models.lookups import IsNull

from orders.base.inline import Inline
from orders.core.mode_filters import MODES
from orders.core.paging import position_of, rows_after
from orders.core.purchase_status.flags import StatusFlag
from orders.models import CheckoutSession, Operation, Order, OrphanCharge
from orders.models.compiled import count_of, ids_parameter, rows_of
from orders.purchases.charge_kinds import (
    CONTRADICTED,
    IS_NEWEST,
    KINDS,
    KINDS_OF,
    WITHOUT_ORDER,
    rare_charges,
)
from orders.purchases.listed_rows import load_purchase_rows
from orders.purchases.order_states import (
    MAX_COLLECTED_IDS,
    count_orders_in,
    orders_in,
    restoring_merchants,
)
from orders.purchases.purchase_dates import DateFilter
from orders.purchases.purchase_facts import checkout_has_state
from orders.purchases.work_queues import WorkQueue
from orders.search.merchant_scope import IsAnyOf, Merchants, is_among, owned_by
from orders.search.order_lists import NEWEST_FIRST, Count
from orders.search.text_matches import Matches, Scope, Selection, purchase_matches

OLDEST_FIRST = ("created_at", "id")
EVERY_ORDER = Q()
MAX_RARE_ORDERS = 1_000
# Counting a list stops here, so that it costs the same with a million purchases.
MAX_COUNT = 200


@dataclass(frozen=True, slots=True, kw_only=True)
class PurchaseFilters:
    """The filters of a purchase list. `since` is inclusive and `before` is exclusive.

    `merchants` is None for all merchants. `orders` is a condition on orders, and excludes attempts
    without one. `without_order` excludes orders instead, and names the states that the rest must be
    in. With `date`, the times apply to that event, not to the purchase. `matches` caches the search
    results for `text`. `mode` is a key of `MODES`.
    """

    merchants: Sequence[str] | None
    is_staff: bool = False
    queue: WorkQueue | None = None
    state: StatusFlag | None = None
    states: tuple[StatusFlag, ...] = ()
    since: datetime | None = None
    before: datetime | None = None
    amount_min: int | None = None
    amount_max: int | None = None
    currency: str = ""
    text: str = ""
    time_zone: str = "UTC"
    orders: Q = EVERY_ORDER
    without_order: tuple[StatusFlag, ...] = ()
    date: DateFilter | None = None
    matches: Matches | None = None
    mode: str = ""

    @property
    def flags(self) -> tuple[StatusFlag, ...]:
        """The allowed states, or empty for any state."""
        first, *others = self._state_choices or [()]
        return tuple(flag for flag in first if all(flag in other for other in others))

    @property
    def is_contradictory(self) -> bool:
        """Whether the queue and the status filters have no state in common."""
        return bool(self._state_choices) and not self.flags

    @property
    def is_for_shipping(self) -> bool:
        return self.queue is not None and StatusFlag.TO_SHIP in self.queue.flags

    @property
    def _state_choices(self) -> list[tuple[StatusFlag, ...]]:
        state, queue = (self.state,) if self.state else (), self.queue.flags if self.queue else ()
        return [flags for flags in (state, self.states, queue, self.without_order) if flags]


@dataclass(frozen=True, slots=True, kw_only=True)
class ListedPurchase:
    """An order, or a checkout without one, and the time by which it is sorted.

    Without an order, `charge` is the latest payment attempt, if there is one.
    """

    checkout: CheckoutSession
    order: Order | None
    at: datetime
    charge: Operation | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class PurchasePage:
    """A page of purchases, with the cursors of its first and last row.

    `end` is empty on the last page. `count` covers the whole list.
    """

    purchases: list[ListedPurchase]
    begin: list[str]
    end: list[str]
    count: Count


def purchases_page(
    filters: PurchaseFilters, *, order: tuple[str, str], size: int, after: Sequence[str] = ()
) -> PurchasePage:
    """Return one page of the matching purchases, sorted by time.

    Raises `Invalid` if `after` is not a valid cursor.
    """
    queries = purchase_queries(filters)
    # The first page reads enough keys to count them too.
    keys = _first_keys(
        queries, order, limit=size + 1 if after else max(size, MAX_COUNT) + 1, after=after
    )
    rows = load_purchases(keys[:size])
    return PurchasePage(
        purchases=[listed_purchase(row) for row in rows],
        begin=position_of(rows[0], order) if rows else [],
        end=position_of(rows[-1], order) if len(keys) > size else [],
        count=_count(queries, limit=MAX_COUNT) if after else _capped(len(keys), MAX_COUNT),
    )


def _first_keys(
    queries: list[QuerySet[Any]], order: tuple[str, str], *, limit: int, after: Sequence[str]
) -> list[Any]:
    """Return the time, id and model of the first rows. A filter can leave thousands to sort."""
    is_newest_first = order == NEWEST_FIRST
    keys: list[Any] = []
    # Orders last: where few of them match, the other rows limit how far they are scanned.
    for query in sorted(queries, key=lambda query: query.model is Order):
        rows = rows_after(query, after, order) if after else query
        if len(keys) == limit:
            bound = "created_at__gte" if is_newest_first else "created_at__lte"
            rows = rows.filter(**{bound: keys[-1][0]})
        first = rows.order_by(*order).values_list("created_at", "id")[:limit]
        keys += [(at, row_id, rows.model) for at, row_id in first]
        keys = sorted(keys, key=itemgetter(0, 1), reverse=is_newest_first)[:limit]
    return keys


def load_purchases(keys: Sequence[Any]) -> list[Any]:
    """Return the orders, charges and checkouts of these keys, in their order."""
    rows: dict[str, Any] = {}
    for model in (Order, Operation, CheckoutSession):
        if ids := [row_id for _, row_id, table in keys if table is model]:
            rows |= {row.id: row for row in load_purchase_rows(model, ids)}
    return [rows[row_id] for _, row_id, _ in keys]


def count_queue(
    queue: WorkQueue, *, merchants: Sequence[str] | None, is_staff: bool, max_count: int
) -> Count:
    """Count the purchases in a work queue, up to a bound."""
    limit = max_count + 1
    if queue.reaches and queue.reaches(merchants, limit=limit):
        return _capped(limit, max_count)
    if queue.checkout_ids:
        ids = list(queue.checkout_ids(merchants, is_staff))
        number = count_of(_among_checkouts, None, limit=limit, ids=ids) if ids else 0
        return _capped(number, max_count)
    filters = PurchaseFilters(merchants=merchants, is_staff=is_staff, queue=queue)
    number = count_orders_in(
        *queue.flags, merchants=merchants, limit=limit, for_shipping=filters.is_for_shipping
    )
    others = (
        rows.order_by()[:limit].count() for rows in (*_payment_attempts(filters), *_lost(filters))
    )
    return _capped(number + sum(others), max_count)


def _among_checkouts(_merchants: None) -> QuerySet[Any, Any]:
    """The ids are already the merchant's. Naming it would offer PostgreSQL a worse index."""
    filters = PurchaseFilters(merchants=None)
    attempts = [_charges(filters).filter(reduce(or_, KINDS), IS_NEWEST)]
    queries = _of_checkouts(ids_parameter("ids"), filters, attempts)
    first, *others = (rows.order_by().values_list("created_at") for rows in queries)
    return first.union(*others, all=True)


def _count(queries: list[QuerySet[Any]], *, limit: int) -> Count:
    """Count as the first page does. Without an order, PostgreSQL may scan the whole table."""
    return _capped(len(_first_keys(queries, NEWEST_FIRST, limit=limit + 1, after=())), limit)


def _capped(number: int, limit: int) -> Count:
    return Count(min(number, limit), number <= limit)


def _resolved(filters: PurchaseFilters) -> PurchaseFilters:
    """Run the look-ups that several queries share, and store the results in the filters."""
    if filters.text and filters.matches is None:
        _, matches = purchase_matches(filters.text, Scope.of(filters.merchants, filters.time_zone))
        filters = replace(filters, matches=matches)
    if len(filters.orders) > 1:
        # Two common statuses can be rare together. PostgreSQL would scan all orders by time.
        rows = Order.objects.filter(owned_by(filters.merchants), filters.orders).order_by()
        ids = frozenset(rows.values_list("pk", flat=True)[: MAX_RARE_ORDERS + 1])
        if len(ids) <= MAX_RARE_ORDERS:
            filters = replace(filters, orders=Selection(ids).condition)
    return filters


def purchase_queries(filters: PurchaseFilters) -> list[QuerySet[Any]]:
    """Return queries whose rows are the purchases: orders, charges and checkouts."""
    if filters.is_contradictory:
        return []
    filters = _resolved(filters)
    if filters.date:
        had_event = filters.date.condition(filters.since, filters.before, filters.merchants)
        queries = purchase_queries(replace(filters, date=None, since=None, before=None))
        models = (Order,) if filters.date.needs_order else (Order, Operation)
        return [rows.filter(had_event) for rows in queries if rows.model in models]
    if filters.queue and filters.queue.checkout_ids:
        ids = sorted(filters.queue.checkout_ids(filters.merchants, filters.is_staff))
        array = Value(ids, ArrayField(TextField()))
        return _of_checkouts(array, filters, _payment_attempts(filters)) if ids else []
    return [_orders(filters), *_payment_attempts(filters), *_lost(filters)]


def listed_purchase(row: Any) -> ListedPurchase:
    """Return the purchase of an order, a charge or a checkout."""
    if isinstance(row, Order):
        return ListedPurchase(checkout=row.checkout, order=row, at=row.created_at)
    if isinstance(row, Operation):
        return ListedPurchase(checkout=row.purchase, order=None, at=row.created_at, charge=row)
    return ListedPurchase(checkout=row, order=None, at=row.created_at)


def _filtered(rows: QuerySet[Any], filters: PurchaseFilters, *, amount: str) -> QuerySet[Any]:
    wanted = {
        "created_at__gte": filters.since,
        "created_at__lt": filters.before,
        f"{amount}__gte": filters.amount_min,
        f"{amount}__lte": filters.amount_max,
        "currency": Inline(filters.currency) if filters.currency else None,
    }
    if filters.merchants is not None:
        rows = rows.filter(merchant__in=filters.merchants)
    if rows.model is not CheckoutSession:
        rows = rows.filter(MODES[filters.mode])
    elif filters.mode == "test":  # a checkout without a charge has no mode
        return rows.none()
    return rows.filter(**{name: value for name, value in wanted.items() if value is not None})


def orders_matching(filters: PurchaseFilters) -> QuerySet[Order]:
    """Return the orders among the purchases that meet the filters."""
    orders = (rows for rows in purchase_queries(filters) if rows.model is Order)
    return next(orders, Order.objects.none())


def _orders(filters: PurchaseFilters) -> QuerySet[Order]:
    """Return the orders that match the filters, ignoring a queue's `checkout_ids`."""
    if filters.without_order:
        return Order.objects.none()
    rows = _filtered(Order.objects.filter(filters.orders), filters, amount="amount_total")
    if filters.flags:
        rows = orders_in(
            rows, filters.flags, merchants=filters.merchants, for_shipping=filters.is_for_shipping
        )
    if filters.matches is not None:
        rows = rows.filter(filters.matches.orders.condition)
    return rows.select_related("checkout", "merchant")


def _of_checkouts(
    ids: Expression, filters: PurchaseFilters, attempts: list[QuerySet[Operation]]
) -> list[QuerySet[Any]]:
    """Return the purchases of these checkouts, including those without a payment attempt."""
    orders = _orders(filters).filter(IsAnyOf(F("checkout"), ids))
    attempts = [charges.filter(IsAnyOf(F("checkout"), ids)) for charges in attempts]
    charges = Operation.objects.filter(checkout=OuterRef("pk")).exclude(
        status=Operation.Status.CANCELLED
    )
    untried = CheckoutSession.objects.filter(~Exists(charges), IsAnyOf(F("pk"), ids))
    untried = untried.exclude(
        amount_total=0, status=CheckoutSession.Status.COMPLETED
    )  # free orders
    if filters.orders or filters.flags:
        return [orders, *attempts]
    if filters.matches is not None:
        untried = untried.filter(filters.matches.checkouts.condition)
    return [orders, *attempts, _filtered(untried, filters, amount="amount_total")]


def _lost(filters: PurchaseFilters) -> list[QuerySet[CheckoutSession]]:
    """Return the checkouts with an orphan charge that no other query lists.

    A checkout is already listed if it has an order, or a payment attempt in the requested state.
    """
    if filters.orders or (filters.flags and StatusFlag.CHARGED_WITHOUT_ORDER not in filters.flags):
        return []
    ids = [
        checkout_id
        for (checkout_id,) in rows_of(_held_checkouts, filters.merchants, MAX_COLLECTED_IDS)
    ]
    if not ids:
        return []
    attempts = Operation.objects.filter(checkout=OuterRef("pk"), type=Operation.Type.CHARGE)
    attempts = attempts.exclude(status=Operation.Status.CANCELLED)
    if filters.flags:
        attempts = attempts.filter(CONTRADICTED | WITHOUT_ORDER)
    orders = Order.objects.filter(checkout=OuterRef("pk"))
    rows = CheckoutSession.objects.filter(~Exists(attempts), ~Exists(orders), pk__in=ids)
    if filters.matches is not None:
        rows = rows.filter(filters.matches.checkouts.condition)
    return [_filtered(rows, filters, amount="amount_total")]


def _held_checkouts(merchants: Merchants, limit: int) -> QuerySet[OrphanCharge, Any]:
    held = OrphanCharge.held().filter(owned_by(merchants)).exclude(checkout_session_id="")
    return held.values_list("checkout_session_id")[:limit]


def _payment_attempts(filters: PurchaseFilters) -> list[QuerySet[Operation]]:
    """Return the newest charge of each checkout, where that has led to no order."""
    wanted: list[tuple[StatusFlag | None, Q]] = [
        (flag, kind) for flag in filters.flags for kind in KINDS_OF.get(flag, ())
    ]
    if not filters.flags:
        wanted = [(None, kind) for kind in KINDS]
    if filters.orders or not wanted:
        return []
    rare = rare_charges(filters.merchants, limit=MAX_COLLECTED_IDS)
    wanted = [(flag, kind) for flag, kind in wanted if rare.get(kind) != []]
    if not wanted:
        return []
    charges = _charges(filters)
    return [
        rows.filter(_is_shown_in(flag)) if flag else rows
        for flag, kind in wanted
        for rows in _of_kind(charges, kind, rare.get(kind))
    ]


def _charges(filters: PurchaseFilters) -> QuerySet[Operation]:
    charges = Operation.objects.filter(type=Inline("charge"))
    charges = _filtered(charges, filters, amount="amount").select_related("checkout", "merchant")
    if filters.matches is not None:
        found = CheckoutSession.objects.filter(filters.matches.checkouts.condition)
        charges = charges.filter(checkout__in=found)
    return charges


def _is_shown_in(flag: StatusFlag) -> Q:
    """Return the condition that a charge's checkout is shown in a state."""
    checkout = CheckoutSession.objects.filter(checkout_has_state(flag), pk=OuterRef("checkout"))
    merchants = Q(merchant__in=restoring_merchants()) if flag == StatusFlag.RESTORING else Q()
    # PostgreSQL expects half of the rows to pass `exists_per_row`, but nearly all to pass this. If
    # it expected too few to fill a page, it would read and sort every declined charge.
    return merchants & Q(IsNull(Subquery(checkout.order_by().values("pk")[:1]), False))


def _of_kind(
    charges: QuerySet[Operation], kind: Q, ids: list[str] | None
) -> list[QuerySet[Operation]]:
    """Return the charges of a kind that are the newest of their checkouts, if there are any.

    `ids` are the first charges of a rare kind, whatever the filters.
    """
    if ids is None:
        return [charges.filter(kind, IS_NEWEST)]
    if len(ids) == MAX_COLLECTED_IDS:
        ids = list(charges.filter(kind).order_by().values_list("pk", flat=True)[:MAX_COLLECTED_IDS])
    return [charges.filter(IS_NEWEST, is_among("pk", ids))] if ids else []

"""The search shared by the merchant UI and the back office.

It finds purchases by any id or id suffix, by buyer, item, card or parcel details, and by phone
number, refund bank reference, amount or date. Staff also find merchants, operations and keys. For
mandates, cards, beneficiaries and payouts, see `orders.search.spending`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from django.db.models import Case, Q, When

from orders.base.id_formats import MAX_TERM_LENGTH, PART_OF_ORDER_ID, unquoted
from orders.models import CheckoutSession, Merchant, Order
from orders.search.lookups import IdMatches
from orders.search.merchant_scope import Merchants, owned_by
from orders.search.order_lists import NEWEST_FIRST, Count
from orders.search.spending import Spending, spending_matches
from orders.search.text_matches import (
    SCAN_THRESHOLD,
    Scope,
    Selection,
    purchase_matches,
)
from orders.search.unindexed import is_index_behind

MAX_MERCHANTS = 50
MAX_COUNTED = 1_000  # an exact count reads every matching order
NO_PURCHASES = Count(0, True)
# Money may have moved: these come first, however old they are.
IN_DOUBT_FIRST = Case(When(status=CheckoutSession.Status.COMPLETING, then=0), default=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchResult:
    """The purchases and other objects that match a query.

    `purchases` holds checkouts: unresolved payments first, then order number matches, then the
    newest. `count` is the total. `is_exact` means that the query is an id with a single purchase.
    `are_similar` means that there was no exact match, and these have a similarly spelt name.
    `is_complete` is false while the indexing backlog is too large for a search to cover.
    """

    text: str
    purchases: list[CheckoutSession] = field(default_factory=list)
    count: Count = NO_PURCHASES
    is_exact: bool = False
    are_similar: bool = False
    is_complete: bool = True
    merchants: list[Merchant] = field(default_factory=list)
    named: IdMatches = field(default_factory=IdMatches)
    spending: list[Spending] = field(default_factory=list)


def search(
    text: str, *, merchants: Sequence[str] | None, time_zone: str = "UTC", limit: int = 50
) -> SearchResult:
    """Search these merchants' data, or all data if `merchants` is None.

    Dates in the query are in `time_zone`. A search of all merchants also matches the merchants
    themselves.
    """
    text = unquoted(text.replace("\0", ""))
    if not text or len(text) > MAX_TERM_LENGTH:
        return SearchResult(text=text[:MAX_TERM_LENGTH])
    is_complete = not is_index_behind(merchants)  # first: the indexer may catch up meanwhile
    named, matches = purchase_matches(text, Scope.of(merchants, time_zone))
    orders = matches.orders
    if PART_OF_ORDER_ID.fullmatch(text.lower()):
        orders |= Selection(frozenset(_ids_with_prefix(text.lower(), merchants, limit)))
    purchases, count = _purchases(orders, matches.checkouts, merchants, limit)
    purchases = _ranked(purchases, named.numbered[:limit])[:limit]
    return SearchResult(
        text=text,
        purchases=purchases,
        count=count,
        is_exact=bool(named) and len(purchases) == 1,
        are_similar=matches.are_similar,
        is_complete=is_complete,
        merchants=_merchants(text) if merchants is None else [],
        named=named,
        spending=spending_matches(text, named, merchants=merchants),
    )


def _purchases(
    orders: Selection, checkouts: Selection, merchants: Merchants, limit: int
) -> tuple[list[CheckoutSession], Count]:
    """Return the first purchases of a selection, and how many there are."""
    own = owned_by(merchants)
    with_order = Order.objects.filter(own, orders.condition)
    without_order = CheckoutSession.objects.filter(own, checkouts.condition)
    newest = list(with_order.order_by(*NEWEST_FIRST).values_list("checkout", "created_at")[:limit])
    by_id = CheckoutSession.objects.in_bulk([checkout_id for checkout_id, _ in newest])
    times = {by_id[checkout_id]: created_at for checkout_id, created_at in reversed(newest)}
    for checkout in without_order.order_by(IN_DOUBT_FIRST, "-created_at", "-id")[:limit]:
        times.setdefault(checkout, checkout.created_at)
    rows = sorted(times, key=lambda row: (times[row], row.id), reverse=True)
    rows.sort(key=_is_settled)
    if len(rows) < limit:
        return rows, Count(len(rows), True)
    if orders.conditions or checkouts.conditions:
        return rows[:limit], Count(SCAN_THRESHOLD, False)
    if len(orders.ids) > MAX_COUNTED:
        return rows[:limit], Count(MAX_COUNTED, False)
    ordered = with_order.order_by().values_list("checkout_id", flat=True)
    return rows[:limit], Count(len(checkouts.ids.union(ordered)), True)


def _ranked(purchases: list[CheckoutSession], numbered: list[str]) -> list[CheckoutSession]:
    """Move the purchases of an order number up, and add those that newer matches have displaced."""
    by_id = {row.id: row for row in purchases}
    by_id |= CheckoutSession.objects.in_bulk([pk for pk in numbered if pk not in by_id])
    return sorted((by_id[pk] for pk in dict.fromkeys([*numbered, *by_id])), key=_is_settled)


def _is_settled(checkout: CheckoutSession) -> bool:
    return checkout.status != CheckoutSession.Status.COMPLETING


def _merchants(text: str) -> list[Merchant]:
    """Match merchants by id or part of their name. The table is small enough to scan."""
    rows = Merchant.objects.filter(Q(id=text.lower()) | Q(name__icontains=text))
    return list(rows.only("id", "name").order_by("id")[:MAX_MERCHANTS])


def _ids_with_prefix(prefix: str, merchants: Merchants, limit: int) -> list[str]:
    """Return the newest order ids with this prefix. Ids sort by creation time."""
    rows = Order.objects.filter(owned_by(merchants), id__gte=prefix)
    ids = rows.filter(id__lt=f"{prefix}g").order_by("-id").values_list("id", flat=True)
    return list(ids[:limit])

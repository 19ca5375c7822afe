"""Which purchases a text finds: conditions on orders, and on checkouts that have no order.

PostgreSQL guesses badly how many rows have a word that it has not seen, and would rather walk
through all of them by their time. So the index is asked first, and only what very many rows have is
left to such a walk.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import reduce
from operator import or_
from typing import TypeVar
from zoneinfo import ZoneInfo

from django.db.models import BooleanField, F, Field, Func, Q, QuerySet
from django.utils import timezone

from orders.base.id_formats import ADDRESS, LONGEST, looks_like_an_id, unquoted
from orders.base.inline import Inline
from orders.models import CheckoutSession, Order
from orders.search.lookups import checkouts_of_buyer, has_email, named_by, scope
from orders.search.parse import Reading, readings
from orders.search.searchable_fields import total_mark
from orders.search.similar_names import similar_names
from orders.search_words import query

Row = TypeVar("Row", Order, CheckoutSession)

# So many of a million have a word that a walk from the newest on comes upon a page of them soon.
VERY_MANY = 5_000
WITHOUT_ORDER = ~Q(status=CheckoutSession.Status.COMPLETED)


@dataclass(frozen=True, slots=True)
class Selection:
    """Rows of one table: by their ids, and by conditions that very many rows meet."""

    ids: frozenset[str] = frozenset()
    conditions: tuple[Q, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.ids or self.conditions)

    def __or__(self, other: Selection) -> Selection:
        return Selection(self.ids | other.ids, self.conditions + other.conditions)

    @property
    def condition(self) -> Q:
        """The condition that a row is one of them."""
        by_id = [Q(pk__in=sorted(self.ids))] if self.ids or not self.conditions else []
        return reduce(or_, [*by_id, *self.conditions])


NOTHING = Selection()


@dataclass(frozen=True, slots=True, kw_only=True)
class Matches:
    """The orders, and the checkouts without an order, that a text finds.

    `are_similar` says that nothing has the text itself: these have a name that is spelt nearly so,
    or a longer address.
    """

    orders: Selection = NOTHING
    checkouts: Selection = NOTHING
    are_similar: bool = False

    def __bool__(self) -> bool:
        return bool(self.orders or self.checkouts)


NO_MATCHES = Matches()


class HasWords(Func):
    """Whether a row's `search` matches a text search query."""

    template = "%(expressions)s"
    arg_joiner = " @@ "
    output_field: Field = BooleanField()  # type: ignore[type-arg]

    def __init__(self, words: str) -> None:
        super().__init__(F("search"), Func(Inline(words), template="%(expressions)s::tsquery"))


@dataclass(frozen=True, slots=True, kw_only=True)
class Scope:
    """Whose purchases are looked for, and in which time zone days begin.

    `everywhere` says that `merchants` are all there are.
    """

    merchants: list[str]
    everywhere: bool
    time_zone: str

    @classmethod
    def of(cls, merchants: Sequence[str] | None, time_zone: str) -> Scope:
        """Return the scope of these merchants or, with None, of all there are."""
        everywhere = merchants is None
        ids = scope(None) if merchants is None else list(merchants)
        return cls(merchants=ids, everywhere=everywhere, time_zone=time_zone)


def matching(
    rows: QuerySet[Row], text: str, *, merchants: Sequence[str] | None, time_zone: str = "UTC"
) -> QuerySet[Row]:
    """Return the orders or checkouts among `rows` that a text finds; their order is the caller's.

    A checkout is found by its order, too. `merchants` says whose the rows are, None that they may
    be anybody's; it never widens what `rows` may hold.
    """
    text, whose = unquoted(text.replace("\0", "")), Scope.of(merchants, time_zone)
    if not text or len(text) > LONGEST:
        return rows.none()
    named = named_by(text, merchants=whose.merchants)
    is_id = looks_like_an_id(text)
    matches = Matches() if is_id else text_matches(text, whose, now=timezone.now())
    orders = (matches.orders | Selection(frozenset(named.order_ids))).condition
    if rows.model is Order:
        return rows.filter(orders)
    checkouts = matches.checkouts | Selection(frozenset(named.checkout_ids))
    ordered = Order.objects.filter(orders, merchant_id__in=whose.merchants)
    return rows.filter(checkouts.condition | Q(pk__in=ordered.values("checkout_id")))


def text_matches(text: str, scope: Scope, *, now: datetime) -> Matches:
    """Return what a text finds by words, amounts and days, in every way in which it can be read."""
    is_address = ADDRESS.fullmatch(text) is not None
    if is_address and (matches := _of_address(text, scope)):
        return matches
    meant = list(readings(text, today=now.astimezone(ZoneInfo(scope.time_zone)).date()))
    matches = _of_readings(meant, scope, similar={}, are_similar=is_address)
    if not matches and (similar := similar_names(text)):
        matches = _of_readings(meant, scope, similar=similar, are_similar=True)
    return matches or NO_MATCHES


def _of_address(email: str, scope: Scope) -> Matches:
    """Return the purchases whose buyer has exactly this address."""
    checkouts = checkouts_of_buyer(email, merchants=scope.merchants)
    completed = CheckoutSession.Status.COMPLETED
    return Matches(
        orders=_selected(Order, has_email(email, merchants=scope.merchants)),
        checkouts=Selection(frozenset(row.id for row in checkouts if row.status != completed)),
    )


def _of_readings(
    meant: list[Reading],
    scope: Scope,
    *,
    similar: Mapping[str, list[str]],
    are_similar: bool,
) -> Matches:
    orders = checkouts = NOTHING
    for reading in meant:
        words = query(
            reading.words,
            merchants=None if scope.everywhere else scope.merchants,
            whole=reading.is_number,
            similar=similar,
        )
        if reading.words and not words:
            continue
        condition = _condition(reading, scope)
        has_words = Q(HasWords(words)) if words else Q()
        orders |= _selected(Order, condition & has_words)
        # No index has the totals of checkouts, but their words do.
        totals = " | ".join([f"'{total_mark(amount)}'" for amount in reading.amounts])
        has_words &= Q(HasWords(totals)) if totals else Q()
        checkouts |= _selected(CheckoutSession, condition & has_words & WITHOUT_ORDER)
    return Matches(orders=orders, checkouts=checkouts, are_similar=are_similar)


def _condition(reading: Reading, scope: Scope) -> Q:
    """Return what a reading says of the columns that orders and checkouts both have."""
    zone = ZoneInfo(scope.time_zone)
    amounts = [
        Q(amount_total=Inline(amount), currency__in=codes)
        for amount, codes in reading.amounts.items()
    ]
    days = [span.within("created_at", zone) for span in reading.days]
    return Q(merchant_id__in=scope.merchants) & reduce(or_, amounts, Q()) & reduce(or_, days, Q())


def _selected(model: type[Order | CheckoutSession], condition: Q) -> Selection:
    rows = model._default_manager.filter(condition).order_by()
    ids = frozenset(rows.values_list("pk", flat=True)[: VERY_MANY + 1])
    return Selection(conditions=(condition,)) if len(ids) > VERY_MANY else Selection(ids)

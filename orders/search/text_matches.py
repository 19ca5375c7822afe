"""Turn a search query into conditions on orders and on checkouts without an order.

PostgreSQL misestimates terms that are missing from its statistics, and prefers to scan all rows by
time. So the index is queried first, and only very common terms are left to such a scan.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import reduce
from operator import or_
from typing import Any
from zoneinfo import ZoneInfo

from django.db.models import BooleanField, F, Field, Func, Q, QuerySet
from django.utils import timezone

from orders.base.id_formats import FULL_EMAIL, MAX_TERM_LENGTH, looks_like_an_id, unquoted
from orders.base.inline import Inline
from orders.base.typed_text import plain_digits
from orders.models import CheckoutSession, ExternalMovement, Operation, Order
from orders.search.lookups import IdMatches, checkouts_of_buyer, has_email
from orders.search.merchant_scope import Merchants, is_among, owned_by, probing
from orders.search.parse import ParsedQuery, parse_query
from orders.search.postcodes import has_postcode, postcode_query
from orders.search.references import find_by_reference
from orders.search.searchable_fields import total_term
from orders.search.similar_names import similar_names
from orders.search.unindexed import CHECKOUTS, ORDERS, Unindexed
from orders.search_words import query

# With this many matches in a million rows, a scan from the newest row fills a page quickly.
SCAN_THRESHOLD = 5_000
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
        """The condition that a row is selected."""
        return reduce(or_, self.conditions, is_among("pk", self.ids))


NOTHING = Selection()


@dataclass(frozen=True, slots=True, kw_only=True)
class Matches:
    """The matching orders, and the matching checkouts without an order.

    `are_similar` means that there was no exact match: these have a similarly spelt name or a longer
    email address.
    """

    orders: Selection = NOTHING
    checkouts: Selection = NOTHING
    are_similar: bool = False

    def __bool__(self) -> bool:
        return bool(self.orders or self.checkouts)


NO_MATCHES = Matches()


class HasTerms(Func):
    """Whether a row's `search` matches a text search query."""

    template = "%(expressions)s"
    arg_joiner = " @@ "
    output_field: Field = BooleanField()

    def __init__(self, words: str) -> None:
        super().__init__(F("search"), Func(Inline(words), template="%(expressions)s::tsquery"))


@dataclass(frozen=True, slots=True, kw_only=True)
class Scope:
    """The merchants to search, and the time zone for dates.

    With `everywhere`, all merchants are searched and `merchants` is ignored.
    """

    merchants: list[str]
    everywhere: bool
    time_zone: str

    @classmethod
    def of(cls, merchants: Sequence[str] | None, time_zone: str) -> Scope:
        """Return the scope of these merchants, or of all merchants for None."""
        ids = list(merchants or ())
        return cls(merchants=ids, everywhere=merchants is None, time_zone=time_zone)

    @property
    def limit(self) -> Merchants:
        """The merchants that the search is limited to, or None."""
        return None if self.everywhere else self.merchants


def matching[Row: (Order, CheckoutSession)](
    rows: QuerySet[Row], text: str, *, merchants: Sequence[str] | None, time_zone: str = "UTC"
) -> QuerySet[Row]:
    """Filter orders or checkouts by a search query. The caller sorts them.

    A checkout also matches through its order. `merchants` names the owners of `rows`, or is None
    for all. It never widens `rows`.
    """
    _, matches = purchase_matches(text, Scope.of(merchants, time_zone))
    orders = matches.orders.condition
    if rows.model is Order:
        return rows.filter(orders)
    ordered = Order.objects.filter(orders, owned_by(merchants))
    return rows.filter(matches.checkouts.condition | Q(pk__in=ordered.values("checkout_id")))


def purchase_matches(text: str, scope: Scope) -> tuple[IdMatches, Matches]:
    """Return the id matches, and all matching purchases including those matched by id."""
    text = unquoted(text.replace("\0", ""))
    if not text or len(text) > MAX_TERM_LENGTH:
        return IdMatches(), NO_MATCHES
    named, is_labelled = find_by_reference(text, merchants=scope.limit)
    is_id = is_labelled or looks_like_an_id(text)
    matches = NO_MATCHES if is_id else text_matches(plain_digits(text), scope, now=timezone.now())
    return named, Matches(
        orders=matches.orders | Selection(frozenset(named.order_ids)),
        checkouts=matches.checkouts | Selection(frozenset(named.checkout_ids)),
        are_similar=matches.are_similar,
    )


def text_matches(text: str, scope: Scope, *, now: datetime) -> Matches:
    """Match purchases by words, amounts and dates, under every interpretation of the query."""
    is_email = FULL_EMAIL.fullmatch(text) is not None
    if is_email and (matches := _match_email(text, scope)):
        return matches
    interpretations = list(
        parse_query(text, today=now.astimezone(ZoneInfo(scope.time_zone)).date())
    )
    unindexed = Unindexed(ORDERS, scope.limit), Unindexed(CHECKOUTS, scope.limit)
    if matches := _match_queries(
        interpretations, scope, unindexed, similar={}, are_similar=is_email
    ):
        return matches
    new_names = {name for table in unindexed for row in table.terms for name in row.names}
    if similar := similar_names(text, also=new_names):
        interpretations = [parsed for parsed in interpretations if parsed.words]
        matches = _match_queries(
            interpretations, scope, unindexed, similar=similar, are_similar=True
        )
    return matches or NO_MATCHES


def _match_email(email: str, scope: Scope) -> Matches:
    """Return the purchases whose buyer has exactly this email."""
    checkouts = checkouts_of_buyer(email, merchants=scope.limit)
    completed = CheckoutSession.Status.COMPLETED
    return Matches(
        orders=_selected(Order, has_email(email, merchants=scope.limit)),
        checkouts=Selection(frozenset(row.id for row in checkouts if row.status != completed)),
    )


def _match_queries(
    interpretations: list[ParsedQuery],
    scope: Scope,
    unindexed: tuple[Unindexed, Unindexed],
    *,
    similar: Mapping[str, list[str]],
    are_similar: bool,
) -> Matches:
    orders = checkouts = NOTHING
    new_orders, new_checkouts = unindexed
    for parsed in interpretations:
        words = query(
            parsed.words,
            merchants=scope.limit,
            whole=parsed.is_number,
            similar=similar,
            also=postcode_query(parsed.postcode) if parsed.postcode else parsed.phone,
        )
        if parsed.words and not words:
            continue
        own, days = owned_by(scope.limit), _on_days(parsed, scope)
        if parsed.postcode:
            own &= has_postcode(parsed.postcode)
        total = _has_amount(parsed, "amount_total", "currency")
        has_terms = _has_terms(words, new_orders)
        by_merchant = probing(scope.limit) if total else Q()
        orders |= _selected(Order, own & total & days & has_terms, using=by_merchant)
        if parsed.amounts:
            orders |= _orders_among(_moved_amount(parsed, scope), has_terms)
            in_error = Q(pk__in=_charged_in_error(parsed, scope).values("checkout"))
            has_terms = _has_terms(words, new_checkouts)
            checkouts |= _selected(CheckoutSession, in_error & WITHOUT_ORDER & has_terms)
        # Checkout totals are indexed only as search terms.
        totals = " | ".join([f"'{total_term(amount)}'" for amount in parsed.amounts])
        both = " & ".join([f"({part})" for part in (words, totals) if part])
        has_terms = _has_terms(both, new_checkouts)
        indexed = own & has_terms if has_terms else probing(scope.limit)
        checkouts |= _selected(CheckoutSession, indexed & total & days & WITHOUT_ORDER)
    return Matches(orders=orders, checkouts=checkouts, are_similar=are_similar)


def _has_terms(words: str, unindexed: Unindexed) -> Q:
    """Return the condition that a row matches a text search query, whether indexed or not."""
    return Q(HasTerms(words)) | is_among("pk", unindexed.matching(words)) if words else Q()


def _has_amount(parsed: ParsedQuery, amount: str, currency: str) -> Q:
    amounts = [
        Q(**{amount: Inline(units), f"{currency}__in": codes})
        for units, codes in parsed.amounts.items()
    ]
    return reduce(or_, amounts, Q())


def _on_days(parsed: ParsedQuery, scope: Scope, *fields: str) -> Q:
    zone = ZoneInfo(scope.time_zone)
    days = [span.within(field, zone) for span in parsed.days for field in ("created_at", *fields)]
    return reduce(or_, days, Q())


def _moved_amount(parsed: ParsedQuery, scope: Scope) -> QuerySet[Any, Any]:
    """Return the ids of orders with the amount captured, refunded, disputed or charged in error.

    A day may be that movement's or the order's.
    """
    condition = owned_by(scope.limit) & _has_amount(parsed, "amount", "currency")
    condition &= _on_days(parsed, scope, "order__created_at")
    types = [Inline(Operation.Type.CAPTURE), Inline(Operation.Type.REFUND)]
    internal = Operation.objects.filter(condition, type__in=types).values_list("order")
    external = ExternalMovement.objects.filter(condition).values_list("order")
    in_error = _charged_in_error(parsed, scope).values_list("checkout__orders")
    return internal.union(external, in_error, all=True)


def _orders_among(ids: QuerySet[Any, Any], condition: Q) -> Selection:
    """Like `_selected`, but without a condition the orders themselves need not be read."""
    if not condition and len(rows := list(ids[: SCAN_THRESHOLD + 1])) <= SCAN_THRESHOLD:
        return Selection(frozenset(order_id for (order_id,) in rows if order_id))
    return _selected(Order, Q(pk__in=ids) & condition)


def _charged_in_error(parsed: ParsedQuery, scope: Scope) -> QuerySet[Operation]:
    """Return the charges for which the provider took the amount instead of the checkout's total."""
    amount = _has_amount(parsed, "mismatch_amount", "mismatch_currency")
    return Operation.objects.filter(owned_by(scope.limit), amount, _on_days(parsed, scope))


def _selected(
    model: type[Order | CheckoutSession], condition: Q, *, using: Q | None = None
) -> Selection:
    """Return the rows' ids or, if there are very many, the condition.

    `using` only leads the first query to an index. It would keep later ones from scanning by time.
    """
    rows = model._default_manager.filter(condition, using or Q()).order_by()
    ids = frozenset(rows.values_list("pk", flat=True)[: SCAN_THRESHOLD + 1])
    return Selection(conditions=(condition,)) if len(ids) > SCAN_THRESHOLD else Selection(ids)

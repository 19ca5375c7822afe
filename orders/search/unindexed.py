"""Purchases that the indexer has not reached yet. A search builds their terms itself.

Usually these are the purchases of the last few seconds. The work is bounded, and
`is_index_behind` says when the bound leaves some out.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from django.db.models import F, Q, QuerySet, Window
from django.db.models.expressions import RawSQL
from django.db.models.functions import RowNumber
from django.utils.functional import cached_property

from idempotency.statements import fetch_all
from orders.base.inline import Inline
from orders.models import CheckoutSession, Operation, Order
from orders.models.checkouts import AWAITS_INDEXING
from orders.search.merchant_scope import Merchants, is_among
from orders.search.searchable_fields import buyer_names, checkout_search, order_search

MAX_MATCHED = 500  # unindexed rows per table that a search matches
MAX_SCANNED = 5_000  # unindexed rows, of all merchants, that it scans to find them
MAX_ATTEMPTS = 20  # latest payment attempts by which a checkout is found

_VERSION = RawSQL("xmin::text", ())
_SHARED_FIELDS = ("id", "merchant_id", "buyer", "shipping_address", "line_items")
_ORDER_FIELDS = (
    *_SHARED_FIELDS, "checkout_id", "merchant_order_id", "carrier", "tracking_number",
    "payment_reference", "idempotency_key", "status", "parcels",
)  # fmt: skip
_ATTEMPT_FIELDS = (
    "checkout", "handler_request", "payment_method", "reference", "idempotency_key",
    "planned_order_id",
)  # fmt: skip
_MATCH = """
SELECT id FROM unnest(%s::text[], %s::text[]) AS purchase (id, search)
WHERE search::tsvector @@ %s::text::tsquery
"""


@dataclass(frozen=True, slots=True)
class Terms:
    """The search vector and the words of buyers' names of one version (`xmin`) of a row."""

    id: str
    version: str
    vector: str
    names: set[str]


def _order_terms(rows: QuerySet[Order]) -> list[Terms]:
    # Named tuples stand in for the models, which cost more to build than their terms.
    versioned = rows.annotate(row_version=_VERSION)
    orders: list[Any] = list(versioned.values_list(*_ORDER_FIELDS, "row_version", named=True))
    charges = Operation.objects.filter(
        is_among("order", [order.id for order in orders]), type=Inline(Operation.Type.CHARGE)
    )
    # An order that was charged twice is found by its first charge.
    latest = charges.order_by("-created_at").values_list("order_id", "payment_method", named=True)
    charge_of = {charge.order_id: charge for charge in latest}
    return [
        Terms(row.id, row.row_version, order_search(row, charge_of.get(row.id)), buyer_names([row]))
        for row in orders
    ]


def _checkout_terms(rows: QuerySet[CheckoutSession]) -> list[Terms]:
    rows = rows.only(*_SHARED_FIELDS, "metadata", "amount_total")
    checkouts = list(rows.annotate(row_version=_VERSION))
    charges = Operation.objects.filter(
        is_among("checkout", [checkout.id for checkout in checkouts]),
        type=Inline(Operation.Type.CHARGE),
    )
    rank = Window(RowNumber(), partition_by=F("checkout"), order_by="-created_at")
    latest = charges.only(*_ATTEMPT_FIELDS).alias(rank=rank).filter(rank__lte=MAX_ATTEMPTS)
    attempts: defaultdict[str | None, list[Any]] = defaultdict(list)
    by_id: dict[str | None, CheckoutSession] = {checkout.id: checkout for checkout in checkouts}
    for charge in latest:
        charge.checkout = by_id[charge.checkout_id]  # or `charge.buyer` would query it
        attempts[charge.checkout_id].append(charge)
    return [
        Terms(
            row.id,
            row.row_version,
            " ".join([checkout_search(row, charge) for charge in attempts[row.id] or [None]]),
            buyer_names([row, *attempts[row.id]]),
        )
        for row in checkouts
    ]


@dataclass(frozen=True, slots=True)
class Backlog:
    """The rows of one table that have no terms yet, and how to build them."""

    model: type[Order | CheckoutSession]
    condition: Q
    terms_of: Callable[[QuerySet[Any]], list[Terms]]

    def newest_first(self) -> QuerySet[Any]:
        """Return the rows, in the order of the partial index that holds only them."""
        return self.model._default_manager.filter(self.condition).order_by("-created_at")

    def searchable(self, merchants: Merchants) -> tuple[list[str], bool]:
        """Return the ids of the rows that a search matches itself, and whether those are all."""
        limit = MAX_MATCHED if merchants is None else MAX_SCANNED
        rows = list(self.newest_first().values_list("pk", "merchant")[: limit + 1])
        ids = [pk for pk, merchant in rows if merchants is None or merchant in merchants]
        return ids[:MAX_MATCHED], len(rows) <= limit and len(ids) <= MAX_MATCHED


ORDERS = Backlog(Order, Q(search=None), _order_terms)
CHECKOUTS = Backlog(CheckoutSession, AWAITS_INDEXING, _checkout_terms)


def is_index_behind(merchants: Merchants) -> bool:
    """Whether a text search may miss purchases of these merchants, as too many await indexing."""
    return not all(backlog.searchable(merchants)[1] for backlog in (ORDERS, CHECKOUTS))


@dataclass
class Unindexed:
    """The unindexed rows of one table that one search covers, read when first needed."""

    backlog: Backlog
    merchants: Merchants

    @cached_property
    def terms(self) -> list[Terms]:
        """The terms of each row."""
        ids, _ = self.backlog.searchable(self.merchants)
        rows = self.backlog.model._default_manager.filter(is_among("pk", ids))
        return self.backlog.terms_of(rows)

    def matching(self, query: str) -> list[str]:
        """Return the ids of the rows that match a text search query.

        Call this before querying the index, or a row that is indexed in between is in neither.
        """
        if not self.terms:
            return []
        ids, vectors = [row.id for row in self.terms], [row.vector for row in self.terms]
        return [pk for (pk,) in fetch_all(_MATCH, [ids, vectors, query])]

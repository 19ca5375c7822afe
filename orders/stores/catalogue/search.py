"""Search and list the built-in catalogue's products.

A trigger keeps `Product.search`: `=merchant`, `/part` and the terms of `matching.ranks`.

Each rank is a query of its own that the index answers alone. `ts_rank` would read the vector of
every match, and a common word matches half of a catalogue.

A rank with many matches is sorted one part at a time. Part 1 has the names of one or two words.
The other products are spread over the rest in runs of ids, which share disk pages.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import Any

from django.db import connection
from django.db.models import Q, QuerySet
from django.db.models.lookups import GreaterThanOrEqual, LessThanOrEqual
from django.utils import timezone

from orders import search_words
from orders.base.inline import page_query_plan, sql_of
from orders.core import paging
from orders.models import Merchant, Product
from orders.search.text_matches import HasTerms
from orders.stores.base import NO_FILTER, ProductFilter
from orders.stores.catalogue.sales import current_price, current_price_sql
from orders.stores.catalogue.unrated import FOR_SALE, IS_FOR_SALE
from orders.stores.catalogue.vocabulary import catalogue_languages, scope_to_merchant, words_like
from orders.stores.matching.ranks import Rank, RankQueries, all_of, any_of, quoted
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.search_terms import Query

FEW_MATCHES = 500
WHOLE, LAST_PART = 0, 17
# Within a rank, a shorter name comes first: "Blue mug" before "Blue mug cleaning brush".
# The ORM would take longer to build this for each rank than PostgreSQL takes for an empty one.
RANK_PAGE = """
SELECT id, spaces, sku, count(*) OVER () FROM (
    SELECT id, sku, octet_length(name) - octet_length(replace(name, ' ', '')) AS spaces
    FROM ({products}) products WHERE search @@ %s::tsquery AND (%s OR NOT is_hidden) LIMIT %s
) matches WHERE (spaces, sku) > (%s, %s) ORDER BY spaces, sku LIMIT %s
"""
ACTIVE_PRODUCTS = f"SELECT * FROM orders_product WHERE {IS_FOR_SALE}"  # noqa: S608 (a constant)
ANY_MATCH = f"{ACTIVE_PRODUCTS} AND search @@ %s::tsquery AND NOT is_hidden LIMIT 1"

Position = tuple[int, int, str, int]  # rank, spaces in the name, SKU, part
START: Position = (-1, 0, "", WHOLE)


def search_products(merchant: Merchant, query: str = "") -> QuerySet[Product]:
    """Return the products, active or not, that match `query`, in no order and none only near."""
    products = Product.objects.filter(merchant=merchant).defer("search")
    if not query.strip():
        return products
    if not (parsed := Query.of(query)).terms:
        return products.none()
    # PostgreSQL overestimates prefix matches, and would walk the whole catalogue for a rare word.
    with page_query_plan():
        exact = _rank_queries(merchant, parsed).exact()
        # Staff also type the start of a number or SKU.
        words = any_of([exact[Rank.IDENTIFIER], exact[max(exact)], search_words.query(parsed.text)])
        matches = HasTerms(scope_to_merchant(merchant, words))
        ids = list(Product.objects.filter(matches).values_list("id", flat=True)[:FEW_MATCHES])
    return products.filter(matches if len(ids) == FEW_MATCHES else Q(id__in=ids))


def find_products(
    merchant: Merchant,
    *,
    query: str,
    sku: str,
    cursor: str,
    limit: int,
    filters: ProductFilter = NO_FILTER,
) -> ProductPage:
    """Return products for sale: the best matches first or, without a query, in SKU order."""
    after = paging.decode_cursor("product", cursor) if cursor else []
    now = timezone.now()
    wanted, near = filter_condition(filters, now), False
    if query.strip() and not sku:
        start = _position(after) if after else START
        found = _best_matches(merchant, Query.of(query), wanted, start, limit + 1)
        ids = list(found)[:limit]
        by_id = Product.objects.defer("search").in_bulk(ids)
        products = [by_id[pk] for pk in ids if pk in by_id and by_id[pk].merchant_id == merchant.id]
        last = [str(part) for part in found[ids[-1]]] if len(found) > limit else None
        near = any(Rank(rank).is_near for rank, *_ in found.values())
    else:
        rows = search_products(merchant, query).filter(
            FOR_SALE, Q(sku=sku) if sku else Q(is_hidden=False)
        )
        products, last = paging.page_of(
            rows.filter(wanted), order=("sku",), size=limit, after=after
        )
    return ProductPage(
        products=tuple(_listed(product, merchant.currency, now) for product in products),
        next_cursor=paging.encode_cursor("product", last) if last else None,
        near=near,
    )


def find_variants(merchant: Merchant, groups: Sequence[str]) -> list[ListedProduct]:
    """Return them in the order of their creation, which keeps S, M and L in theirs."""
    rows = search_products(merchant).filter(FOR_SALE, group__in=groups, is_hidden=False)
    rows = rows.exclude(group="")  # the condition of the index
    now = timezone.now()
    return [_listed(product, merchant.currency, now) for product in rows.order_by("id")]


def filter_condition(filters: ProductFilter, now: datetime) -> Q:
    """The caller subtracts held stock and matches whole categories, as for every store."""
    condition = Q(stock=None) | Q(stock__gt=0) if filters.in_stock else Q()
    if filters.min_price is not None:
        condition &= Q(GreaterThanOrEqual(current_price_sql(now), filters.min_price))
    if filters.max_price is not None:
        condition &= Q(LessThanOrEqual(current_price_sql(now), filters.max_price))
    categories = Q()
    for name in filters.categories:
        categories |= Q(category__icontains=name)
    return condition & categories


class _Selection:
    """A merchant's products for sale that meet a condition."""

    def __init__(self, merchant: Merchant, condition: Q) -> None:
        self._merchant, self._sql = merchant, ACTIVE_PRODUCTS
        self._has_match: dict[str, bool] = {}
        if condition:
            products = Product.objects.filter(FOR_SALE, condition)
            self._sql = sql_of(products.values("id", "sku", "name", "search", "is_hidden"))

    def has_unfiltered_match(self, words: str) -> bool:
        if words not in self._has_match:
            self._has_match[words] = bool(self.read(ANY_MATCH, words))
        return self._has_match[words]

    def page(self, rank: Rank, words: str, start: Position, count: int) -> dict[int, Position]:
        """Return a rank's first matches after `start`, by product id."""
        _, spaces, sku, part = start if rank == start[0] else START
        found: dict[int, Position] = {}
        while part <= LAST_PART and len(found) < count:
            query = words if part == WHOLE else all_of([words, quoted(f"/{part}")])
            cap = FEW_MATCHES if part == WHOLE and not sku else None
            with_hidden = rank == Rank.IDENTIFIER
            rows = self.read(RANK_PAGE, query, with_hidden, cap, spaces, sku, count - len(found))
            if not any(matches == cap for *_, matches in rows):
                found |= {pk: (int(rank), length, code, part) for pk, length, code, _ in rows}
                if part == WHOLE:
                    break
            spaces, sku, part = 0, "", part + 1
        return found

    def read(self, statement: str, words: str, *parameters: int | str | None) -> list[Any]:
        with connection.cursor() as cursor:
            query = scope_to_merchant(self._merchant, words)
            cursor.execute(statement.format(products=self._sql), [query, *parameters])
            return list(cursor.fetchall())


def _best_matches(
    merchant: Merchant, query: Query, wanted: Q, start: Position, count: int
) -> dict[int, Position]:
    """Return matches by product id: the exact ones, or else the near, or else the partial."""
    if not query.terms:
        return {}
    products = _Selection(merchant, wanted)
    with page_query_plan():
        queries = _rank_queries(merchant, query)
        if start[0] < Rank.NEAR:
            exact = queries.exact()
            if (found := _ranked(products, exact, start, count)) or start != START:
                return found
            # A shirt that costs too much is no reason to offer a skirt.
            if wanted and products.has_unfiltered_match(exact[max(exact)]):
                return {}
        if start[0] <= Rank.DISTANT:
            found = _ranked(products, queries.near(), start, count)
            if found or start != START or len(query.terms) == 1:
                return found
        return _ranked(products, queries.partial(products.has_unfiltered_match), start, count)


def _ranked(
    products: _Selection, ranks: dict[Rank, str], start: Position, count: int
) -> dict[int, Position]:
    found: dict[int, Position] = {}
    better: list[str] = []
    for rank, words in ranks.items():
        # The remaining ranks are slow, so first ask whether any of them has a match.
        is_slow = rank == Rank.PREFIX and Rank.NAME_AND_DESCRIPTION in ranks
        if is_slow and not found and not products.has_unfiltered_match(ranks[max(ranks)]):
            break
        if rank >= start[0] and len(found) < count:
            # Excluding a rank costs as much as reading it, and is needless while all were empty.
            excluded = better if found or start != START else []
            only = all_of([words, *(f"!({other})" for other in excluded)])
            for product_id, position in products.page(
                rank, only, start, count - len(found)
            ).items():
                found.setdefault(product_id, position)
        is_partial = rank == Rank.NAME_AND_DESCRIPTION
        better = [*(better if is_partial else better[:1]), words]
    return found


def _position(after: list[str]) -> Position:
    with paging.translate_cursor_errors():
        rank, spaces, sku, part = after
        if not re.fullmatch("[0-9]{1,3} [0-9]{1,2}", f"{spaces} {part}") or "\0" in sku:
            raise ValueError("Not a position among matches.")
        return Rank(int(rank)), int(spaces), sku, int(part)


def _rank_queries(merchant: Merchant, query: Query) -> RankQueries:
    return RankQueries(query, catalogue_languages(merchant), partial(words_like, merchant))


def _listed(product: Product, currency: str, now: datetime) -> ListedProduct:
    return ListedProduct(
        sku=product.sku,
        name=product.name,
        currency=currency,
        unit_amount=current_price(product, now),
        regular_amount=product.unit_amount,
        stock=product.stock,
        description=product.description,
        image_url=product.image_url,
        requires_shipping=product.requires_shipping,
        taxable=product.taxable,
        tax_class=product.tax_class,
        group=product.group,
        options=product.options,
        category=product.category,
        url=product.url,
        brand=product.brand,
        gtin=product.gtin,
    )

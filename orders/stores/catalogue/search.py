"""Search and list the built-in catalogue's products.

A trigger keeps these terms in `Product.search`:

    =acme     the merchant
    s:mug-1   the SKU and the GTIN
    n:mug     the stem of a word in the name or in an option's value
    l:kitchen the same for the labels: SKU, GTIN, brand, category and the names of options
    d:dishwash the same for the description
    mugs      a word of the name, options or labels in each spelling, for prefixes

Each rank is a query of its own that the index answers alone. `ts_rank` would read the vector of
every match, and a common word matches half of a catalogue.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from django.db import connection
from django.db.models import Q, QuerySet, Value
from django.db.models.functions import Length, Replace

from orders import search_words
from orders.base.inline import planned_for_a_page
from orders.core import paging
from orders.models import Merchant, Product
from orders.search.text_matches import HasWords
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.search_terms import MAX_QUERY_LENGTH as MAX_QUERY_LENGTH
from orders.stores.search_terms import Query, Rank, Term

FEW_MATCHES = 500
# Within a rank, a shorter name comes first: "Blue mug" before "Blue mug cleaning brush".
SPACES = Length("name") - Length(Replace("name", Value(" ")))
STEMS = "SELECT search_folded(%s), ARRAY(SELECT search_stem(word) FROM unnest(%s::text[]) word)"

Position = tuple[int, int, str]  # rank, spaces in the name, SKU


def search_products(merchant: Merchant, query: str = "") -> QuerySet[Product]:
    """Return the products, active or not, that match `query`, in no order."""
    products = Product.objects.filter(merchant=merchant).defer("search")
    if not query.strip():
        return products
    if not (ranks := _ranks(Query.of(query))):
        return products.none()
    words = _of_merchant(merchant, _any([ranks[Rank.IDENTIFIER], ranks[max(ranks)]]))
    # PostgreSQL overestimates prefix matches, and would walk the whole catalogue for a rare word.
    with planned_for_a_page():
        ids = list(
            Product.objects.filter(HasWords(words)).values_list("id", flat=True)[:FEW_MATCHES]
        )
    return products.filter(HasWords(words) if len(ids) == FEW_MATCHES else Q(id__in=ids))


def find_products(
    merchant: Merchant, *, query: str, sku: str, cursor: str, limit: int
) -> ProductPage:
    """Return active products: the best matches first or, without a query, in the order of SKUs."""
    after = paging.read_cursor("product", cursor) if cursor else []
    # Release 0.3.0 sorted matches by SKU, and its cursors have only that.
    if query.strip() and not sku and len(after) != 1:
        products, last = _ranked_page(merchant, Query.of(query), after, limit)
    else:
        rows = search_products(merchant, query).filter(Q(sku=sku) if sku else Q(), is_active=True)
        products, last = paging.page_of(rows, order=("sku",), size=limit, after=after)
    return ProductPage(
        products=tuple(_listed(product, merchant.currency) for product in products),
        next_cursor=paging.spell_cursor("product", last) if last else None,
    )


def _ranked_page(
    merchant: Merchant, query: Query, after: list[str], limit: int
) -> tuple[list[Product], list[str]]:
    first_rank, spaces, sku = _position(after) if after else (-1, 0, "")
    found: dict[int, Position] = {}
    better: list[str] = []
    with planned_for_a_page():
        for rank, words in _ranks(query).items():
            if rank >= first_rank and len(found) <= limit:
                exactly = _all([words, *(f"!({other})" for other in better)])
                # A condition on the merchant's column would lead PostgreSQL to the wrong index.
                rows = Product.objects.filter(HasWords(_of_merchant(merchant, exactly)))
                matches = rows.filter(is_active=True).annotate(spaces=SPACES)
                if rank == first_rank:
                    matches = matches.filter(Q(spaces__gt=spaces) | Q(spaces=spaces, sku__gt=sku))
                page = matches.order_by("spaces", "sku").values_list("id", "spaces", "sku")
                for product_id, name_spaces, product_sku in page[: limit + 1 - len(found)]:
                    found.setdefault(product_id, (int(rank), name_spaces, product_sku))
            # Each rank includes those before it, except the first.
            better = [*better[:1], words]
    ids = list(found)[:limit]
    products = Product.objects.defer("search").in_bulk(ids)
    listed = [products[pk] for pk in ids if pk in products]
    last = [str(part) for part in found[ids[-1]]] if len(found) > limit else []
    return [product for product in listed if product.merchant_id == merchant.id], last


def _position(after: list[str]) -> Position:
    with paging.own_cursors_only():
        rank, spaces, sku = after
        if not re.fullmatch("[0-9]{1,3}", spaces) or "\0" in sku:
            raise ValueError("Not a position among matches.")
        return Rank(int(rank)), int(spaces), sku


def _ranks(query: Query) -> dict[Rank, str]:
    """Return the text search query for each rank, the best first. Empty if there are no words."""
    if not query.terms:
        return {}
    everything = (*query.terms, *query.fillers)
    words = sorted({word for term in everything for reading in term.readings for word in reading})
    with connection.cursor() as cursor:
        cursor.execute(STEMS, [query.text, words])
        folded, stemmed = cursor.fetchone()
    stems = dict(zip(words, stemmed, strict=True))

    def has(term: Term, marks: str, *, prefix: bool = False) -> str:
        readings = [
            _all(_any(_quoted(f"{mark}:{stems[word]}") for mark in marks) for word in reading)
            for reading in term.readings
        ]
        return _any([*readings, search_words.query(term.text)] if prefix else readings)

    anywhere = _all(has(term, "nld", prefix=True) for term in query.terms)
    prefixes = _all(has(term, "nl", prefix=True) for term in query.terms)
    named = _any(has(term, "n") for term in query.terms)
    ranks = {
        Rank.IDENTIFIER: _quoted(f"s:{folded[:MAX_QUERY_LENGTH]}"),
        Rank.WHOLE_QUERY: _all(has(term, "n") for term in everything),
        Rank.NAME: _all(has(term, "n") for term in query.terms),
        Rank.LABELS: _all(has(term, "nl") for term in query.terms),
        Rank.PREFIX: prefixes,
        Rank.NAME_AND_DESCRIPTION: _any([prefixes, _all([anywhere, named])]),
        Rank.DESCRIPTION: anywhere,
    }
    if not query.fillers:
        del ranks[Rank.NAME]
    if len(query.terms) == 1:
        del ranks[Rank.NAME_AND_DESCRIPTION]
    return ranks


def _of_merchant(merchant: Merchant, words: str) -> str:
    return _all([words, _quoted(f"={merchant.id}")])


def _all(queries: Iterable[str]) -> str:
    return f"({' & '.join(f'({query})' for query in queries)})"


def _any(queries: Iterable[str]) -> str:
    return f"({' | '.join(f'({query})' for query in queries)})"


def _quoted(term: str) -> str:
    escaped = term.replace("\\", "\\\\").replace("'", "''")
    return f"'{escaped}'"


def _listed(product: Product, currency: str) -> ListedProduct:
    return ListedProduct(
        sku=product.sku,
        name=product.name,
        currency=currency,
        unit_amount=product.unit_amount,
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

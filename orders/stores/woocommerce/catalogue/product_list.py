"""List simple products and variations.

A cursor is `position.variation` or `position.variation.choice`. The position is a product's offset
in the store's list, a position in a `Search`, or `sku` among the choices of one variation.
"""

from __future__ import annotations

import html
import math
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count, islice
from typing import Any

from orders.core.paging import translate_cursor_errors
from orders.stores.base import NO_FILTER, ProductFilter, StoreUnavailable
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.search_terms import Query
from orders.stores.woocommerce.catalogue import known_products, skus
from orders.stores.woocommerce.catalogue.known_products import KnownProduct
from orders.stores.woocommerce.catalogue.listed_products import (
    LIST_FIELDS,
    listed_product,
    listed_variants,
    page_of,
)
from orders.stores.woocommerce.catalogue.product_search import Search, Source
from orders.stores.woocommerce.catalogue.products import (
    CONTAINERS,
    PAGE_SIZE,
    Product,
    is_published,
    likely_selection,
    record_by_id,
    records_by_sku,
)
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import major

Record = dict[str, Any]
# Each entry comes with its cursor or position. None ends the page.
Parents = Iterator[tuple[str, Record | None]]
Products = Iterator[tuple[str, ListedProduct | None]]

# A page of results ends early rather than keep its caller waiting.
MAX_VARIABLE_PRODUCTS = 8
MAX_READ_AHEAD = 5  # variable products; the variations of a few usually fill a page
NUMBER = "[0-9]{1,9}"
CURSOR = re.compile(rf"(sku|n?{NUMBER}|s{NUMBER}(?:-{NUMBER})*)\.({NUMBER})(?:\.({NUMBER}))?")


def find(
    client: Client,
    *,
    query: str,
    sku: str,
    cursor: str,
    limit: int,
    filters: ProductFilter = NO_FILTER,
) -> ProductPage:
    """Return a page of products. A query that is exactly a SKU finds that product alone."""
    with translate_cursor_errors():
        position, number, choice = _read_cursor(cursor)
        if query.strip() and position.isdecimal():
            raise ValueError("Not a cursor of a search.")
    client.prefetch(_currency)
    search, name, prices = None, "", _price_range(client, filters)
    if query.strip() and not (sku or position == "sku"):
        parsed = Query.of(query)
        name = " ".join(text for noun in parsed.nouns for text in noun.fragments[:1])
        client.prefetch(_variations_named, name)
        expect = partial(_prefetch_variations, client, limit=limit, name=name)
        search = Search(client, parsed, expect, prices)
        search.read_ahead()
    if sku or position in ("", "sku"):
        exact = _find_exact(client, sku or query.strip())
        if sku or exact or position:
            return _page(((f"sku.0.{n}", p) for n, p in enumerate(exact) if n >= choice), limit)

    def page_from(parents: Parents) -> ProductPage:
        return _page(_walk(client, parents, search, (number, choice), filters, name=name), limit)

    if search:
        return _search_page(search, position, page_from)
    with translate_cursor_errors():
        offset = int(position or 0)
    return page_from(_parents(client, offset, limit, prices))


def find_variants(client: Client, groups: Sequence[str]) -> list[ListedProduct]:
    """Return the variations of the variable products with these SKUs."""
    records, parents = records_by_sku(client, groups, LIST_FIELDS, containers=True), {}
    for group in groups:
        record = records.get(group)
        if record is None and (product_id := skus.product_id(group)):
            record = record_by_id(client, product_id, LIST_FIELDS)
        if record and record["type"].startswith("variable") and not _is_excluded(record, NO_FILTER):
            parents[record["id"]] = record
            client.prefetch(_variation_page, record, 0)
    return [
        product
        for parent in parents.values()
        for _, variation in _variations(client, parent, 0)
        for product in listed_variants(variation, parent, _currency(client))
    ]


def _search_page(
    search: Search, position: str, page_from: Callable[[Parents], ProductPage]
) -> ProductPage:
    """Return the matches or, if the first page has none, similar products."""
    if position.startswith("n"):
        return replace(page_from(search.similar(position)), near=search.is_near)
    page = page_from(search.parents(position))
    if position or search.has_matches:
        return page
    with suppress(StoreUnavailable):  # the time may run out, and similar products are optional
        similar = page_from(search.similar(""))
        # An unfinished search keeps its cursor, and will reach any exact match itself.
        if similar.products and (search.is_near or not page.next_cursor):
            cursor = page.next_cursor or similar.next_cursor
            return replace(similar, next_cursor=cursor, near=search.is_near)
    return page


def _price_range(client: Client, filters: ProductFilter) -> Source:
    """Return the store's filter, which a variable product passes if any variation does.

    It is widened to whole units, because the store rounds prices and ignores a limit of 0. The
    store's `stock_status` filter takes one value, so it would lose the products on backorder.
    """
    bounds = {}
    if filters.min_price:
        bounds["min_price"] = math.floor(major(filters.min_price, _currency(client)))
    if filters.max_price is not None:
        bounds["max_price"] = math.ceil(major(filters.max_price, _currency(client))) or 1
    return tuple((name, str(bound)) for name, bound in bounds.items())


def _currency(client: Client) -> str:
    return str(client.setting("data/currencies/current", {"_fields": "code"})["code"].lower())


def _cache_product(client: Client, product: ListedProduct, record: Record, parent: Record) -> None:
    """Keep the product's id and likely choices for its first quote, which corrects them."""
    if not known_products.cached_products(client, [product.sku]):
        variants = skus.variants(record, parent) if parent else ()
        choices = next((chosen for sku, chosen in variants if sku == product.sku), ())
        known = KnownProduct(
            id=int(record["id"]),
            parent_id=int(parent.get("id", 0)),
            sku=record["sku"],
            selections=tuple(map(likely_selection, choices)),
        )
        known_products.cache_products(client, {product.sku: known})


def _page(entries: Products, limit: int) -> ProductPage:
    products: list[ListedProduct] = []
    resume_at = ""
    try:
        for resume_at, product in entries:
            if product is None or len(products) == limit:
                return ProductPage(products=tuple(products), next_cursor=resume_at)
            products.append(product)
    except StoreUnavailable:
        if len(products) < 2:
            raise
        # The time may have run out. The next page starts at the last product that was read.
        return ProductPage(products=tuple(products[:-1]), next_cursor=resume_at)
    return ProductPage(products=tuple(products))


def _find_exact(client: Client, sku: str) -> list[ListedProduct]:
    """Return the product with this SKU, or each choice of a variation that is set to "Any"."""
    bases = [base for base, _ in skus.candidate_splits(sku)]
    records = records_by_sku(client, bases, LIST_FIELDS)
    for base in bases:
        record = records.get(base)
        if record is None and (product_id := skus.product_id(base)):
            record = record_by_id(client, product_id, LIST_FIELDS)
        if record and (products := _for_sale(client, record)):
            if base == sku and (base in records or products[0].sku.partition(":")[0] == base):
                return products
            if chosen := [p for p in products if sku in (p.sku, html.unescape(p.sku))]:
                return chosen
    return []


def _for_sale(client: Client, record: Record) -> list[ListedProduct]:
    product = Product.of(record)
    if record["type"] in CONTAINERS or not product.is_for_sale:
        return []
    if not product.parent_id:
        listed = listed_product(record, _currency(client))
        _cache_product(client, listed, record, {})
        return [listed]
    # For the key's user, a variation of an unpublished product is purchasable.
    parent = record_by_id(client, product.parent_id, LIST_FIELDS)
    if parent is None or not is_published(parent):
        return []
    variants = list(listed_variants(record, parent, _currency(client)))
    if len(variants) == 1:
        _cache_product(client, variants[0], record, parent)
    return variants


def _parents(client: Client, offset: int, limit: int, prices: Source) -> Parents:
    size = min(limit + 10, PAGE_SIZE)  # A few will not be for sale.
    records = page_of(client, "products", dict(prices), offset=offset, size=size)
    _prefetch_variations(client, records, limit=limit)
    for index, record in enumerate(records, offset):
        yield str(index), record
    if len(records) == size:
        yield str(offset + size), None


def _walk(
    client: Client,
    parents: Parents,
    search: Search | None,
    start: tuple[int, int],
    filters: ProductFilter,
    *,
    name: str,
) -> Products:
    """`start` is the variation and the choice to begin with in the first product."""
    expanded = 0
    for position, parent in parents:
        (first, first_choice), start = start, (0, 0)
        if parent is None:
            yield f"{position}.0", None
        elif _is_excluded(parent, filters):
            continue
        elif parent["type"].startswith("variable"):
            if (expanded := expanded + 1) > MAX_VARIABLE_PRODUCTS:
                yield f"{position}.0", None
            for number, variation in _variations(client, parent, first, name):
                variants = enumerate(listed_variants(variation, parent, _currency(client)))
                for choice, product in islice(variants, first_choice * (number == first), None):
                    if filters.accepts(product) and (
                        search is None or search.accepts(parent, product.options)
                    ):
                        _cache_product(client, product, variation, parent)
                        yield f"{position}.{number}" + (f".{choice}" if choice else ""), product
        elif parent["type"] not in CONTAINERS and parent["purchasable"]:
            product = listed_product(parent, _currency(client))
            _cache_product(client, product, parent, {})
            yield f"{position}.0", product


def _is_excluded(parent: Record, filters: ProductFilter) -> bool:
    if not is_published(parent) or parent.get("catalog_visibility") == "hidden":
        return True
    # A variation can have stock although its parent's own count is 0.
    has_shared_count = parent["type"].startswith("variable") and parent["manage_stock"]
    return filters.in_stock and parent["stock_status"] == "outofstock" and not has_shared_count


def _variations(
    client: Client, parent: Record, first: int, name: str = ""
) -> Iterator[tuple[int, Record]]:
    for offset in count(first, PAGE_SIZE):
        records = _variation_page(client, parent, offset, name)
        yield from (entry for entry in enumerate(records, offset) if entry[1]["purchasable"])
        if len(records) < PAGE_SIZE:
            return


def _prefetch_variations(
    client: Client, parents: list[Record], *, limit: int, name: str = ""
) -> None:
    variable = [parent for parent in parents[: limit + 1] if parent["type"].startswith("variable")]
    for parent in variable[:MAX_READ_AHEAD]:
        client.prefetch(_variation_page, parent, 0, name)


def _variations_named(client: Client, name: str) -> list[Record]:
    """Read variations by their parent's name, before its id is known. Older stores cannot."""
    if name:
        with suppress(StoreUnavailable):
            return page_of(client, "variations", {"search": name}, offset=0, size=PAGE_SIZE)
    return []


def _variation_page(client: Client, parent: Record, offset: int, name: str = "") -> list[Record]:
    named = [item for item in _variations_named(client, name) if item["parent_id"] == parent["id"]]
    if named and {item["id"] for item in named} == set(parent.get("variations", ())):
        return named[offset:]
    route = f"products/{int(parent['id'])}/variations"
    return page_of(client, route, {}, offset=offset, size=PAGE_SIZE)


def _read_cursor(cursor: str) -> tuple[str, int, int]:
    if not cursor:
        return "", 0, 0
    if (match := CURSOR.fullmatch(cursor)) is None:
        raise ValueError("Not a product cursor.")
    return match[1], int(match[2]), int(match[3] or 0)

"""Filters hold for a connector that knows none."""

from dataclasses import replace

import pytest

from orders.stores.base import ProductFilter, StoreUnavailable
from orders.stores.filtered_pages import batch_reader, filtered_page
from orders.stores.quotes import ListedProduct, ProductPage


class Store:
    """Has a product at each price below `size`. Those at even prices are sold out."""

    def __init__(self, size, fails_at=None):
        self.size, self.fails_at = size, fails_at

    def find_products(self, *, query, sku, cursor, limit):
        start = int(cursor or 0)
        if start == self.fails_at:
            raise StoreUnavailable
        end = min(start + limit, self.size)
        products = tuple(
            ListedProduct(sku=str(n), name="Pen", currency="usd", unit_amount=n, stock=n % 2)
            for n in range(start, end)
        )
        return ProductPage(products=products, next_cursor=str(end) if end < self.size else None)

    def page(self, filters, *, cursor="", limit=20):
        read = batch_reader(self, filters, query="", sku="", less_held=list)
        return filtered_page(read, filters, cursor=cursor, limit=limit)


class NumberedStore(Store):
    """Its cursor is a page number, whose meaning depends on the limit."""

    def find_products(self, *, query, sku, cursor, limit):
        number = int(cursor or 0)
        page = super().find_products(query=query, sku=sku, cursor=number * limit, limit=limit)
        return replace(page, next_cursor=page.next_cursor and str(number + 1))


@pytest.mark.parametrize("kind", [Store, NumberedStore])
@pytest.mark.parametrize("limit", [1, 7, 100])
def test_fills_the_first_page_and_lists_each_match_once(kind, limit):
    store, filters = kind(900), ProductFilter(min_price=51, max_price=721, in_stock=True)

    pages = [store.page(filters, limit=limit)]
    while cursor := pages[-1].next_cursor:
        pages.append(store.page(filters, cursor=cursor, limit=limit))

    assert len(pages[0].products) == limit
    assert [p.unit_amount for page in pages for p in page.products] == list(range(51, 722, 2))


@pytest.mark.parametrize(("fails_at", "cursor"), [(None, "2000"), (200, "200")])
def test_an_unfinished_search_has_a_cursor(fails_at, cursor):
    page = Store(9000, fails_at).page(ProductFilter(min_price=8000))

    assert page == ProductPage(products=(), next_cursor=cursor)

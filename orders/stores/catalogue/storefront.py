"""Find and price the built-in catalogue's products."""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar, Literal

from orders.models import Merchant
from orders.stores.base import NO_FILTER, ProductFilter
from orders.stores.catalogue.regions import served_countries
from orders.stores.catalogue.search import find_products, find_variants
from orders.stores.catalogue.snapshots import read_snapshot
from orders.stores.quotes import Cart, ListedProduct, ProductPage, Quote


class Catalogue:
    """A `Storefront` that reads only the database, so it can quote inside a transaction."""

    takes_filters: ClassVar[Literal[True]] = True

    def __init__(self, merchant: Merchant) -> None:
        self._merchant = merchant

    def find_products(
        self,
        *,
        query: str = "",
        sku: str = "",
        cursor: str = "",
        limit: int = 20,
        filters: ProductFilter = NO_FILTER,
    ) -> ProductPage:
        return find_products(
            self._merchant, query=query, sku=sku, cursor=cursor, limit=limit, filters=filters
        )

    def find_variants(self, groups: Sequence[str]) -> list[ListedProduct]:
        return find_variants(self._merchant, groups)

    def delivery_countries(self, *, is_parcel: bool) -> set[str]:
        return served_countries(list(self._merchant.shipping_options.all()) if is_parcel else [])

    def quote(self, cart: Cart) -> Quote:
        """Price a cart with one query."""
        return read_snapshot(self._merchant, cart).quote(cart)

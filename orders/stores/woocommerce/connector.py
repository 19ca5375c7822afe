"""A WooCommerce store. It has no idempotency keys, so only its updates can be repeated."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import ClassVar, Literal

from orders.base.lost_orders import OrderRecord
from orders.base.order_items import ItemQuantity
from orders.stores.base import NO_FILTER, ProductFilter, UnknownProducts
from orders.stores.cache import StoreCache
from orders.stores.prefetch import Prefetcher
from orders.stores.quotes import Cart, ListedProduct, ProductPage, Quote
from orders.stores.records import (
    Changes,
    CustomerNote,
    HoldsUpdate,
    Note,
    OrderSnapshot,
    Refund,
    ShippingUpdate,
    StoredOrder,
)
from orders.stores.woocommerce.catalogue import known_products, product_list, products
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.connection_check import check
from orders.stores.woocommerce.order_sync import (
    address_edits,
    customer_notes,
    fulfilments,
    listing,
    lost_orders,
    statuses,
)
from orders.stores.woocommerce.order_sync.order_writer import OrderWriter
from orders.stores.woocommerce.pricing import carts, read_ahead, shipping_zones
from orders.stores.woocommerce.pricing.quoting import build_quote
from orders.stores.woocommerce.responses import expected_shape


class WooCommerce:
    label: ClassVar[str] = "WooCommerce"
    secret_names: ClassVar[tuple[str, ...]] = ("consumer_key", "consumer_secret")
    takes_filters: ClassVar[Literal[True]] = True
    deduplicates: ClassVar[bool] = False
    emails_buyers: ClassVar[bool] = True
    announces_parcels: ClassVar[bool] = True  # see `StoredOrder.announced_parcel`

    def __init__(self, *, merchant_id: str, url: str, secrets: Mapping[str, str]) -> None:
        key = secrets["consumer_key"]
        self._new_client = partial(Client, url, key=key, secret=secrets["consumer_secret"])
        self._client, self._cache = self._new_client(), StoreCache(merchant_id, f"{url} {key}")

    def check(self) -> list[str]:
        return check(self._client)

    def find_products(
        self,
        *,
        query: str = "",
        sku: str = "",
        cursor: str = "",
        limit: int = 20,
        filters: ProductFilter = NO_FILTER,
    ) -> ProductPage:
        with self._reading() as client:
            client.prefetch(carts.guest_nonce)  # for the cart that may follow
            return product_list.find(
                client, query=query, sku=sku, cursor=cursor, limit=limit, filters=filters
            )

    def find_variants(self, groups: Sequence[str]) -> list[ListedProduct]:
        with self._reading() as client:
            return product_list.find_variants(client, groups)

    def quote(self, cart: Cart) -> Quote:
        with self._reading() as client:
            read_ahead.start_quote(client, cart)
            skus = [item.sku for item in cart.items]
            found = products.by_sku(client, skus)
            if unknown := [sku for sku in skus if not (sku in found and found[sku].is_for_sale)]:
                raise UnknownProducts(unknown)
            known_products.cache_products(client, found)
            store_cart = carts.fill(client, cart, found)
            quote = build_quote(cart, found, store_cart)
            return replace(quote, required_fields=store_cart.required_fields)

    def delivery_countries(self, *, is_parcel: bool) -> set[str]:
        with self._reading() as client:
            return shipping_zones.allowed_countries(client, is_parcel=is_parcel)

    @contextmanager
    def _reading(self) -> Iterator[Client]:
        """Yield the client for one search or quote."""
        with expected_shape(), closing(Prefetcher()) as prefetcher:
            yield self._new_client(cache=self._cache, prefetcher=prefetcher)

    def find_orders(self, order_id: str, *, within: timedelta) -> list[StoredOrder]:
        found = {c.id: c for c in self.list_orders(within=within) if c.order_id == order_id}
        return sorted(found.values(), key=lambda copy: int(copy.id))

    def list_orders(self, *, within: timedelta) -> Iterator[StoredOrder]:
        return listing.created_within(self._client, within)

    def list_changes(self, cursor: str, *, within: timedelta) -> Changes:
        with expected_shape():
            return listing.changes_since(self._client, cursor, within)

    def read_order(self, order_id: str, stored_id: str) -> StoredOrder | None:
        return OrderWriter(self._client).read_order(order_id, stored_id)

    def read_lines(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        return OrderWriter(self._client).read_lines(order, stored)

    def read_lost_order(self, stored: StoredOrder) -> tuple[OrderRecord, Quote]:
        with expected_shape():
            return lost_orders.read(self._client, stored)

    def create_order(self, order: OrderSnapshot) -> StoredOrder:
        return OrderWriter(self._client).create_order(order)

    def record_payment(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        return OrderWriter(self._client).record_payment(order, stored)

    def record_cancellation(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        return OrderWriter(self._client).record_cancellation(order, stored)

    def record_refund(self, order: OrderSnapshot, stored: StoredOrder, refund: Refund) -> None:
        OrderWriter(self._client).record_refund(order, stored, refund)

    def delete_refund(self, order: OrderSnapshot, stored: StoredOrder, refund: Refund) -> None:
        OrderWriter(self._client).delete_refund(order, stored, refund)

    def record_shipping(
        self, order: OrderSnapshot, stored: StoredOrder, update: ShippingUpdate
    ) -> StoredOrder:
        return OrderWriter(self._client).record_shipping(order, stored, update)

    def record_holds(
        self, order: OrderSnapshot, stored: StoredOrder, update: HoldsUpdate
    ) -> StoredOrder:
        return OrderWriter(self._client).record_holds(order, stored, update)

    def record_release(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        return OrderWriter(self._client).record_release(order, stored)

    def read_shipping(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        with expected_shape():
            stored = fulfilments.with_parcels(self._client, order, stored)
            edit = address_edits.read_edit(self._client, order, stored)
        return replace(stored, address_edit=edit)

    def list_custom_statuses(self) -> dict[str, str]:
        with expected_shape():
            return statuses.list_unknown(self._client)

    def deduct_stock(
        self, order: OrderSnapshot, stored: StoredOrder, name: str, units: ItemQuantity
    ) -> StoredOrder:
        return OrderWriter(self._client).deduct_stock(order, stored, name, units)

    def return_codes(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        return OrderWriter(self._client).return_codes(order, stored)

    def read_customer_notes(self, order_id: str, stored_id: str) -> list[CustomerNote]:
        with expected_shape():
            notes = customer_notes.list_notes(self._client, stored_id)
        return notes if notes and self.read_order(order_id, stored_id) else []

    def has_note(self, stored: StoredOrder, note: Note) -> bool:
        return OrderWriter(self._client).has_note(stored, note)

    def add_note(self, stored: StoredOrder, note: Note) -> None:
        OrderWriter(self._client).add_note(stored, note)

"""The connector for any store that implements Sarvex's signed HTTP contract."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict
from datetime import timedelta
from functools import partial
from math import ceil
from secrets import token_bytes
from typing import Any, ClassVar, Literal
from urllib.parse import quote as percent_encode

from orders.base.discount_codes import store_spelling
from orders.errors import Invalid
from orders.stores.base import NO_FILTER, ProductFilter, StoreUnavailable, UnknownProducts
from orders.stores.http import copies, pricing, product_search
from orders.stores.http.client import Client, ReadRejected, signing_key
from orders.stores.http.fields import Fields, Malformed
from orders.stores.quotes import Cart, ProductPage, Quote
from orders.stores.records import (
    Changes,
    HoldsUpdate,
    ItemsUpdate,
    OrderSnapshot,
    Refund,
    ShippingUpdate,
    StoredOrder,
)
from orders.stores.search_terms import Query

VERSION = 1
PAGE_SIZE = 100
# No order has this id, so `check` can see how the store reports a missing one.
UNUSED_ORDER_ID = "ord_connection_check"


class HttpStore:
    """Implements `Connector`. The constructor raises `StoreUnavailable` for a malformed secret."""

    label: ClassVar[str] = "HTTP store"
    secret_names: ClassVar[tuple[str, ...]] = ("secret",)
    takes_filters: ClassVar[Literal[True]] = True
    deduplicates: ClassVar[bool] = True

    def __init__(self, *, merchant_id: str, url: str, secrets: Mapping[str, str]) -> None:
        self._client_with = partial(Client, merchant_id=merchant_id, url=url)
        self._client = self._client_with(key=signing_key(secrets["secret"]))

    def check(self) -> list[str]:
        self._client.call("ping", {}, _check_version)
        self._get(UNUSED_ORDER_ID)
        self.list_changes("", within=timedelta(minutes=1))
        warnings = []
        try:
            if not self.find_products(limit=1).products:
                warnings.append("The store lists no products.")
        except StoreUnavailable as error:
            warnings.append(f"Agents cannot list products. {error}")
        if self._accepts_wrong_signature():
            warnings.append(
                "The store accepted a request with a wrong signature. Anyone who knows its URL"
                " can create paid orders."
            )
        return warnings

    def find_products(
        self,
        *,
        query: str = "",
        sku: str = "",
        cursor: str = "",
        limit: int = 20,
        filters: ProductFilter = NO_FILTER,
    ) -> ProductPage:
        if not cursor.startswith(product_search.CURSOR_PREFIX):
            page = self._list_products(query, cursor, sku=sku, limit=limit, filters=filters)
            if page.products or page.next_cursor or cursor or sku or not query.strip():
                return page
        read_batch = partial(self._list_products, sku="", limit=PAGE_SIZE, filters=filters)
        return product_search.search(read_batch, Query.of(query), cursor=cursor, limit=limit)

    def _list_products(
        self, query: str, cursor: str, *, sku: str, limit: int, filters: ProductFilter
    ) -> ProductPage:
        parameters = {
            "query": query or None,
            "sku": sku or None,
            "cursor": cursor or None,
            "limit": limit,
            **(asdict(filters) if filters else {}),
        }
        parse = partial(pricing.parse_products, sku=sku, limit=limit)
        try:
            return self._client.call("products.list", parameters, parse)
        except ReadRejected as rejection:
            if cursor and rejection.code == "invalid_cursor":
                message = "The store does not recognise this cursor."
                raise Invalid(f"cursor: {message}", errors={"cursor": [message]}) from rejection
            raise

    def quote(self, cart: Cart) -> Quote:
        parameters = {
            "line_items": [asdict(item) for item in cart.items],
            "shipping_address": copies.address_document(cart.address),
            "shipping_option": cart.shipping_option or None,
            "discount_codes": list(map(store_spelling, cart.discount_codes)),
            "email": cart.email or None,
        }
        try:
            return self._client.call(
                "cart.quote", parameters, partial(pricing.parse_quote, cart=cart)
            )
        except ReadRejected as rejection:
            if skus := _unknown_skus(rejection, cart):
                raise UnknownProducts(skus) from rejection
            raise

    def find_orders(self, order_id: str, *, within: timedelta) -> list[StoredOrder]:
        copy = self._get(order_id)
        return [copy] if copy else []

    def read_order(self, order_id: str, stored_id: str) -> StoredOrder | None:
        copy = self._get(order_id)
        return copy if copy and copy.id == stored_id else None

    def create_order(self, order: OrderSnapshot) -> StoredOrder:
        return self._write("create", order, {"order": copies.order_document(order)})

    def record_payment(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        payment = {"handler": order.payment_handler, "reference": order.payment_reference}
        return self._write("pay", order, {"payment": payment})

    def record_cancellation(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        return self._write("cancel", order, {})

    def record_refund(self, order: OrderSnapshot, stored: StoredOrder, refund: Refund) -> None:
        self._client.call(
            "order.refund",
            {"order_id": order.order_id, "refund": copies.refund_document(order, refund)},
            partial(copies.confirm_refund, order_id=order.order_id, reference=refund.reference),
            idempotency_key=_key(order.order_id, "refund", refund.reference),
        )

    def record_items(
        self, order: OrderSnapshot, stored: StoredOrder, update: ItemsUpdate
    ) -> StoredOrder:
        return self._client.call(
            "order.update_items",
            {"order_id": order.order_id, "items": copies.items_document(order, update)},
            partial(copies.confirm_items, order_id=order.order_id, reference=update.reference),
            idempotency_key=_key(order.order_id, "items", update.reference),
        )

    def record_holds(
        self, order: OrderSnapshot, stored: StoredOrder, update: HoldsUpdate
    ) -> StoredOrder:
        return self._client.call(
            "order.update_holds",
            {"order_id": order.order_id, "holds": copies.holds_document(order, update)},
            partial(copies.confirm_holds, order_id=order.order_id, reference=update.reference),
            idempotency_key=_key(order.order_id, "holds", update.reference),
        )

    def record_shipping(
        self, order: OrderSnapshot, stored: StoredOrder, update: ShippingUpdate
    ) -> StoredOrder:
        return self._client.call(
            "order.update_shipping",
            {"order_id": order.order_id, "shipping": copies.shipping_document(order, update)},
            partial(copies.confirm_shipping, order_id=order.order_id, reference=update.reference),
            idempotency_key=_key(order.order_id, "shipping", update.reference),
        )

    def list_changes(self, cursor: str, *, within: timedelta) -> Changes:
        parameters = {
            "cursor": cursor or None,
            # An age and not a time, so that the two clocks need not agree.
            "max_age": None if cursor else ceil(within.total_seconds()),
            "limit": PAGE_SIZE,
        }
        parse = partial(copies.parse_changes, cursor=cursor)
        return self._client.call("orders.changes", parameters, parse)

    def list_orders(self, *, within: timedelta) -> Iterator[StoredOrder]:
        """Read the change feed to its end. An order that changes meanwhile is in it twice."""
        cursor, cursors, stored_ids = "", set[str](), set[str]()
        while cursor not in cursors:
            cursors.add(cursor)
            changes = self.list_changes(cursor, within=within)
            for copy in changes.orders:
                if copy.id not in stored_ids:
                    stored_ids.add(copy.id)
                    yield copy
            if not changes.has_more:
                return
            cursor = changes.cursor
        raise StoreUnavailable("The store's response to orders.changes repeats an earlier cursor.")

    def _get(self, order_id: str) -> StoredOrder | None:
        parse = partial(copies.parse_lookup, order_id=order_id)
        return self._client.call("order.get", {"order_id": order_id}, parse)

    def _write(self, action: str, order: OrderSnapshot, parameters: dict[str, Any]) -> StoredOrder:
        return self._client.call(
            f"order.{action}",
            {"order_id": order.order_id, **parameters},
            partial(copies.parse_copy, order_id=order.order_id),
            idempotency_key=_key(order.order_id, action),
        )

    def _accepts_wrong_signature(self) -> bool:
        try:
            self._client_with(key=token_bytes(32)).call("ping", {}, _check_version)
        except StoreUnavailable:
            return False
        return True


def _key(*parts: str) -> str:
    return ":".join(percent_encode(part, safe="") for part in parts)


def _check_version(body: Fields) -> None:
    if body.integer("version") != VERSION:
        raise body.error("version", f"must be {VERSION}")


def _unknown_skus(rejection: ReadRejected, cart: Cart) -> list[str]:
    try:
        skus = rejection.error.array("skus") if rejection.code == "unknown_products" else []
    except Malformed:
        return []
    return [item.sku for item in cart.items if item.sku in skus]

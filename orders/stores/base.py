"""The store interface. No call to a remote store happens inside a database transaction."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import ClassVar, Literal, Protocol, runtime_checkable

from orders.base.lost_orders import OrderRecord
from orders.base.order_items import ItemQuantity
from orders.stores.quotes import Cart, ListedProduct, ProductPage, Quote
from orders.stores.records import (
    Changes,
    CustomerNote,
    HoldsUpdate,
    ItemsUpdate,
    Note,
    OrderSnapshot,
    Refund,
    ShippingUpdate,
    StoredOrder,
)


class StoreError(Exception):
    """A store call failed. The message is for the merchant, and contains no secret."""


class StoreUnavailable(StoreError):
    """A read failed, or a write certainly did nothing. The same call may work later."""


class WriteUnconfirmed(StoreError):
    """A write may have taken effect, or may still do so."""


class WriteRejected(StoreError):
    """The store rejected a write and changed nothing. Retries fail until the cause is fixed."""


class UnknownProducts(Exception):
    """The store does not sell these SKUs."""

    def __init__(self, skus: Sequence[str]) -> None:
        super().__init__(", ".join(skus))
        self.skus = tuple(skus)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProductFilter:
    """Inclusive bounds on `unit_amount`, and whether to leave out sold-out products.

    A product must be in one of the `categories`, if there are any. "Clothing > Hoodies, Sale" is in
    each of those three, and in "Clothing > Hoodies".
    """

    min_price: int | None = None
    max_price: int | None = None
    in_stock: bool = False
    categories: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return self != NO_FILTER

    def accepts(self, product: ListedProduct) -> bool:
        return (
            (self.min_price is None or product.unit_amount >= self.min_price)
            and (self.max_price is None or product.unit_amount <= self.max_price)
            and (not self.in_stock or product.stock is None or product.stock > 0)
            and (not self.categories or self._has_category(product.category))
        )

    def _has_category(self, category: str) -> bool:
        names = "|".join(map(re.escape, self.categories))
        return bool(re.search(rf"(^|[,>]) *({names}) *($|[,>])", category, re.IGNORECASE))


NO_FILTER = ProductFilter()


class Storefront(Protocol):
    """Products and prices. Every store provides them."""

    def find_products(
        self, *, query: str = "", sku: str = "", cursor: str = "", limit: int = 20
    ) -> ProductPage:
        """Return purchasable products that match the words in `query`, or the one with `sku`.

        Raises:
            StoreUnavailable
            Invalid: the cursor is not one that this store returned.
        """
        ...

    def quote(self, cart: Cart) -> Quote:
        """Price a cart without reserving anything. Low stock is reported in the line's `stock`.

        Raises:
            UnknownProducts, StoreUnavailable
        """
        ...


@runtime_checkable
class FilteredProducts(Protocol):
    """A `Storefront` that declares `takes_filters`. Sarvex filters the pages of any other."""

    takes_filters: ClassVar[Literal[True]]

    def find_products(
        self,
        *,
        query: str = "",
        sku: str = "",
        cursor: str = "",
        limit: int = 20,
        filters: ProductFilter = NO_FILTER,
    ) -> ProductPage:
        """Also leave out products that fail `filters`. Sarvex removes any that remain."""
        ...


@runtime_checkable
class GroupedProducts(Protocol):
    """An optional method of a `Storefront` whose products have a `group`."""

    def find_variants(self, groups: Sequence[str]) -> list[ListedProduct]:
        """Return these groups' products, except hidden ones. Raises `StoreUnavailable`."""
        ...


@runtime_checkable
class DeliveryCountries(Protocol):
    """An optional method of a `Storefront`, for the payment page's list of countries."""

    def delivery_countries(self, *, is_parcel: bool) -> set[str]:
        """Return every country that a quote may accept, or none if unknown. It must not raise."""


class Connector(Storefront, Protocol):
    """A remote store, which also keeps a copy of each order.

    Reads raise `StoreUnavailable`. A write sends at most one request that cannot safely be
    repeated, never retries it, and raises one of the three `StoreError` subclasses. Instances use
    no database, except to rank a search, and may be called from any thread.
    """

    label: ClassVar[str]
    # The names of its secret settings, besides `url`. All are required.
    secret_names: ClassVar[tuple[str, ...]]
    # Whether the store ignores a repeated write, so that one can be sent again without waiting.
    deduplicates: ClassVar[bool]

    def __init__(self, *, merchant_id: str, url: str, secrets: Mapping[str, str]) -> None: ...

    def check(self) -> list[str]:
        """Verify the URL and credentials without changing an order, and return any warnings."""
        ...

    def find_orders(self, order_id: str, *, within: timedelta) -> list[StoredOrder]:
        """Return the store's copies of an order, oldest first and including deleted ones.

        No copy is older than `within`. The result is empty only if the search was complete and
        does not depend on the store's clock agreeing with ours.
        """
        ...

    def read_order(self, order_id: str, stored_id: str) -> StoredOrder | None:
        """Return the copy with the store's key `stored_id`, with all of its refunds.

        None means that the store itself says it has no such order, or that the order with that key
        is not a copy of `order_id`. A web server's 404 page is `StoreUnavailable`.
        """
        ...

    def create_order(self, order: OrderSnapshot) -> StoredOrder:
        """Create an unpaid order."""
        ...

    def record_payment(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        """Mark the order as paid. Repeating this is harmless."""
        ...

    def record_cancellation(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        """Cancel an order whose authorisation was released. Repeating this is harmless."""
        ...

    def record_refund(self, order: OrderSnapshot, stored: StoredOrder, refund: Refund) -> None:
        """Record a refund under its reference. The store must not move money."""
        ...

    def list_changes(self, cursor: str, *, within: timedelta) -> Changes:
        """Return Sarvex's orders that changed since `cursor`. Repeats are allowed, gaps are not.

        With an empty cursor, start no later than `within` ago.
        """
        ...

    def list_orders(self, *, within: timedelta) -> Iterator[StoredOrder]:
        """Yield every copy of a Sarvex order created within that time, including deleted ones.

        Older ones may be among them. Ending without an error means that the list was complete.
        """
        ...


@runtime_checkable
class ShippingUpdates(Protocol):
    """An optional method of a `Connector` whose copies have a `shipping_reference`."""

    def record_shipping(
        self, order: OrderSnapshot, stored: StoredOrder, update: ShippingUpdate
    ) -> StoredOrder:
        """Write the update, but keep edits by the store's staff. Repeating this is harmless."""
        ...


@runtime_checkable
class ShippingDetails(Protocol):
    """An optional method of a `Connector` whose store lets staff enter parcels or addresses."""

    def read_shipping(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        """Return the copy with its `parcels` and `address_edit`. Every sync calls this."""
        ...


@runtime_checkable
class LostOrders(Protocol):
    """An optional method of a `Connector` whose copies have the buyer and the prices."""

    def read_lost_order(self, stored: StoredOrder) -> tuple[OrderRecord, Quote]:
        """Return the copy's buyer and address, and its lines with their discounts and tax."""
        ...


@runtime_checkable
class CustomStatuses(Protocol):
    """An optional method of a `Connector` whose copies can have a `custom_status`."""

    def list_custom_statuses(self) -> dict[str, str]:
        """Return their names by key."""
        ...


@runtime_checkable
class ItemsUpdates(Protocol):
    """An optional method of a `Connector` whose copies have an `items_reference`."""

    def record_items(
        self, order: OrderSnapshot, stored: StoredOrder, update: ItemsUpdate
    ) -> StoredOrder:
        """Apply the removals that are new to the store. Repeating this is harmless."""
        ...


@runtime_checkable
class HoldsUpdates(Protocol):
    """An optional method of a `Connector` whose copies have a `holds_reference`."""

    def record_holds(
        self, order: OrderSnapshot, stored: StoredOrder, update: HoldsUpdate
    ) -> StoredOrder:
        """Replace the copy's holds if it is still open. Repeating this is harmless."""
        ...


@runtime_checkable
class OrderLines(Protocol):
    """Optional methods of a `Connector` whose store lets staff remove or refund lines."""

    def read_lines(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        """Return the copy with its `quantities` and `edits`."""
        ...

    def delete_refund(self, order: OrderSnapshot, stored: StoredOrder, refund: Refund) -> None:
        """Delete Sarvex's refund of units that staff also removed, and leave one restock."""
        ...


@runtime_checkable
class HoldReleases(Protocol):
    """An optional method of a `Connector` whose copies have a `hold_status`."""

    def record_release(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        """Clear the `hold_status`, so that Sarvex does not lift a later hold by the staff."""
        ...


@runtime_checkable
class OrderNotes(Protocol):
    """Optional methods of a `Connector` whose store shows private notes on an order."""

    def has_note(self, stored: StoredOrder, note: Note) -> bool:
        """Return whether the copy has a note with that reference."""
        ...

    def add_note(self, stored: StoredOrder, note: Note) -> None:
        """Add the note under its reference. The buyer must not see it."""
        ...


@runtime_checkable
class CustomerNotes(Protocol):
    """An optional method of a `Connector` whose store lets staff write to an order's buyer."""

    def read_customer_notes(self, order_id: str, stored_id: str) -> list[CustomerNote]:
        """Return them newest first, and never a private note or another order's."""
        ...


@runtime_checkable
class Adjustments(OrderNotes, Protocol):
    """Optional methods of a `Connector` whose store does not adjust stock and codes by itself.

    Each keeps its `Progress` in the copy. `record_refund` also gets restocks with an amount of 0.
    """

    def deduct_stock(
        self, order: OrderSnapshot, stored: StoredOrder, name: str, units: ItemQuantity
    ) -> StoredOrder:
        """Deduct the units at most once, however often this is called with that name."""
        ...

    def return_codes(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        """Stop counting a fully refunded copy's discount codes. Repeating this is harmless."""
        ...

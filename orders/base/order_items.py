"""The JSON in which an order keeps its parcels and its refunds by item."""

from __future__ import annotations

from typing import Final, Literal, NotRequired, TypedDict

PENDING: Final = "pending"
SUCCEEDED: Final = "succeeded"
BOUNCED: Final = "bounced"
RELEASED: Final = "released"  # never captured


class ItemQuantity(TypedDict):
    """Some units of a line. `index` is counted from 0."""

    index: int
    quantity: int


class Substitute(TypedDict):
    """A product that is sent instead of the ordered one. Its keys are those of a line item."""

    sku: str
    name: str
    shop_sku: NotRequired[str]


class ParcelItem(ItemQuantity):
    """Only a replacement's item can have a `substitute`."""

    substitute: NotRequired[Substitute]


class StoreLine(TypedDict):
    """A line of a store's order, less its refunds. `amount` is `subtotal` with its tax.

    `id` is the store's key. `index` is that of the paid line under which it is returned and
    refunded, or None if staff have added or deleted it. `listed` includes the refunded units.
    """

    id: str
    index: int | None
    sku: str
    name: str
    quantity: int
    listed: int
    subtotal: int
    amount: int


class Restock(ItemQuantity):
    """Units that were put back in stock. `unshipped` of them had never left."""

    sku: str
    unshipped: int
    # They count as units that were refunded or replaced, but may be those that the buyer kept.
    is_unclear: NotRequired[bool]


class Parcel(TypedDict):
    """One shipment. Times are RFC 3339 text; an earlier release did not store `shipped_at`."""

    id: str
    line_items: list[ParcelItem]
    carrier: str | None
    tracking_number: str | None
    tracking_url: str | None
    shipped_at: str | None
    delivered_at: str | None
    # Only on a parcel that the merchant's store reported. The API does not show it.
    source: NotRequired[Literal["store"]]
    # The store's id for the parcel, and a digest of its tracking there. Neither is shown.
    stored_id: NotRequired[str]
    stored_version: NotRequired[str]
    # Whether the store completed the order with this as its last such parcel. It is not shown.
    is_final: NotRequired[bool]
    # See `orders.accounting.shipped_refunds`. The API does not show it either.
    despite_refund: NotRequired[bool]
    # The id of the parcel that this one sends again. Its units are not counted twice.
    replaces: NotRequired[str]
    # The replaced units came back, so a connected store's stock stays as it is.
    came_back: NotRequired[bool]
    # The contents by their positions in `Order.store_lines`, if the order had those when it left.
    store_items: NotRequired[list[ItemQuantity]]
    # The goods that a store's replacement was sent for, by those positions. They are not shown.
    swapped_items: NotRequired[list[ItemQuantity]]
    # Whether the store has reopened the shipped order since this parcel. It is not shown.
    is_reopened: NotRequired[bool]


class PlannedParcel(TypedDict):
    """A parcel that a batch will ship. One without items is an additional box."""

    line_items: list[ItemQuantity]
    carrier: str | None
    tracking_number: str | None
    tracking_url: NotRequired[str | None]


class RefundedLine(ItemQuantity):
    """`amount` is what the buyer paid for the units.

    `unshipped` of them had not shipped, and `repeated` of them were in a refund that bounced.
    """

    amount: int
    unshipped: int
    repeated: int
    name: NotRequired[str]  # if the units were exchanged for another product


class ItemRefund(TypedDict):
    """The items and shipping that a refund pays back. The refund itself can be smaller.

    `id` is the same for every attempt. `refund` is the operation's `root_id`, once it succeeds, or
    the provider's id of an external refund. `shipping_amount` includes tax. A failed refund has no
    entry.
    """

    id: str
    status: str
    refund: str
    lines: list[RefundedLine]
    shipping_amount: int
    restock: bool
    # Overrides `restock` for the units that had not shipped.
    restocks_unshipped: NotRequired[bool]
    # What returned to stock when the refund succeeded. If absent, it was all of `restocked`.
    restocks: NotRequired[list[Restock]]
    # `shipping_amount` for each fee and then the shipping option, if the order has fees.
    shipping_parts: NotRequired[list[int]]
    # The `id` of the failed refund that these items were first chosen for.
    replaces: NotRequired[str]
    # The amount of the entry's own refund; 0 if it has none. 0.4.0 did not store it.
    paid: NotRequired[int]
    # Other money that was assigned to the entry, by reference. Any beyond its price is goodwill.
    covers: NotRequired[dict[str, int]]
    # The refund paid another way that `covers` means, if there are several.
    offline: NotRequired[str]
    # The maximum amount that counts towards earlier failed refunds. If absent, there is no limit.
    repays: NotRequired[int]
    # The items were not captured, and the shipping is taxed like the rest. 0.5.0 did not do that.
    retaxes_shipping: NotRequired[bool]
    # See `ItemChoice`.
    split: NotRequired[list[int]]


def price_of(refund: ItemRefund) -> int:
    return refund["shipping_amount"] + sum(line["amount"] for line in refund["lines"])


def money_of(refund: ItemRefund) -> int:
    """Return the amount of the entry's own refund, plus what was assigned to it."""
    return refund.get("paid", price_of(refund)) + sum(refund.get("covers", {}).values())


def money_off(refund: ItemRefund) -> dict[int, int]:
    """Return the money beyond the price of any units, by line."""
    prices = {line["index"]: line["amount"] for line in refund["lines"]}
    amounts = (amount - prices.get(i, 0) for i, amount in enumerate(refund.get("split", ())))
    return {index: amount for index, amount in enumerate(amounts) if amount > 0}


def restocked(refund: ItemRefund) -> dict[int, int]:
    """Return the units of each line that a refund is meant to put back in stock."""
    counts, has_unshipped = {}, refund.get("restocks_unshipped", refund["restock"])
    for line in refund["lines"]:
        new = line["quantity"] - line["repeated"]
        unshipped = min(line["unshipped"], new)
        counts[line["index"]] = unshipped * has_unshipped + (new - unshipped) * refund["restock"]
    return {index: count for index, count in counts.items() if count}


def restocked_unshipped(refund: ItemRefund) -> dict[int, int]:
    """Return how many of each line's `restocked` units had not shipped."""
    has_unshipped = refund.get("restocks_unshipped", refund["restock"])
    return {line["index"]: line["unshipped"] * has_unshipped for line in refund["lines"]}

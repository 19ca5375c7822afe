"""An order's parcels and its paid shipping option, as they are shown. Makes no query."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from orders.accounting.line_items import line_name, product_of
from orders.accounting.order_units import parcels_of, units_of
from orders.accounting.store_lines import goods_in, goods_lines, is_resent, named_lines
from orders.base.order_items import ItemQuantity, Parcel
from orders.base.tracking_links import with_link
from orders.models import CheckoutSession, Order


@dataclass(frozen=True, slots=True, kw_only=True)
class PaidOption:
    id: str
    name: str
    description: str
    pickup: bool

    def __str__(self) -> str:
        return f"Pickup: {self.name}" if self.pickup else self.name


def paid_option(checkout: CheckoutSession) -> PaidOption | None:
    """Return the shipping option in the checkout's total. Only a store's prices have one."""
    pricing = checkout.pricing
    if pricing is None or not (chosen := pricing["quote"]["shipping_option"]):
        return None
    rate = {rate["id"]: rate for rate in pricing["quote"]["shipping_options"]}.get(chosen, {})
    return PaidOption(
        id=chosen,
        name=rate.get("name") or chosen,
        description=rate.get("description", ""),
        pickup=chosen in pricing.get("pickup_options", ()),
    )


def is_pickup(order: Order, parcel: Parcel | None = None) -> bool:
    """Whether the buyer collects the parcel, or the whole order. One with tracking was posted."""
    option = paid_option(order.checkout)
    return bool(option and option.pickup) and not any(
        each["tracking_number"] or each["tracking_url"]
        for each in ([parcel] if parcel else parcels_of(order))
    )


def shipped_label(order: Order) -> str:
    return "collected" if is_pickup(order) else "shipped"


def shipments_of(order: Order) -> list[Parcel]:
    """Return the parcels, with links also for those from a store or an earlier release."""
    return [with_link(parcel, order.shipping_address) for parcel in parcels_of(order)]


def removed_names(order: Order) -> list[str]:
    """Name the units that were taken off the order before they shipped."""
    lines = (line for line in units_of(order) if line.removed)
    return item_names(order, [{"index": line.index, "quantity": line.removed} for line in lines])


def item_names(order: Order, items: Iterable[ItemQuantity], *, times: str = "×") -> list[str]:
    """Return each item's quantity and name."""
    return _names(named_lines(order), items, times)


def parcel_names(order: Order, parcel: Parcel, *, times: str = "×") -> list[str]:
    """Name a parcel's contents, as its store listed them."""
    if is_resent(parcel):
        return item_names(order, parcel["line_items"], times=times)
    return _names(goods_lines(order), goods_in(parcel), times)


def _names(
    lines: Sequence[Mapping[str, Any]], items: Iterable[ItemQuantity], times: str
) -> list[str]:
    return [f"{item['quantity']} {times} {line_name(product_of(lines, item))}" for item in items]

"""The packing slip for an order's unshipped items or for one parcel. It has no prices."""

from __future__ import annotations

from typing import Any

from django.utils.translation import gettext_noop

from orders.accounting.line_items import line_name, product_of, shop_sku
from orders.accounting.order_units import digital_lines, parcels_of
from orders.accounting.shipments import paid_option
from orders.accounting.store_lines import goods_for, goods_in, goods_lines, is_resent, named_lines
from orders.base.locales import active_locale
from orders.base.order_items import ItemQuantity
from orders.core.messages.destinations import destinations
from orders.errors import NotFound
from orders.fulfilment.parcel_contents import left_to_ship
from orders.models import Order
from orders.printing.contents import Dates, parcel_rows


def packing_slip_context(order: Order, *, parcel: str = "") -> dict[str, Any]:
    """Return the context of `documents/packing_slip.html`, in the active language.

    `parcel` is a position, counted from 1. Without one, the slip has the unshipped items, or else
    the newest parcel. Raises `NotFound` for a parcel that the order does not have.
    """
    pricing, dates = order.checkout.pricing, Dates.of(order)
    parcels = parcels_of(order)
    positions = [str(position) for position in range(1, len(parcels) + 1)]
    if parcel and parcel not in positions:
        raise NotFound("No such parcel.")
    unshipped = _goods(left_to_ship(order), order) if order.status in Order.UNSHIPPED else {}
    packed_at = [number for number, each in enumerate(parcels, start=1) if goods_in(each)]
    position = int(parcel) if parcel else 0 if unshipped else max(packed_at, default=0)
    lines = goods_lines(order)
    if order.store_lines:
        unshipped = _goods(goods_for(order, unshipped), order)
    items: list[ItemQuantity] = [{"index": i, "quantity": n} for i, n in unshipped.items()]
    if position:
        packed = goods_in(parcels[position - 1])
        if is_resent(parcels[position - 1]):
            lines = named_lines(order)
        items = [item for item in packed if item["index"] not in digital_lines(order)]
    option = paid_option(order.checkout)
    return {
        "order": order,
        "merchant": order.merchant,
        "title": gettext_noop("Packing slip"),
        "locale": active_locale(),
        "ordered_on": dates(order.created_at),
        "destinations": destinations(pricing, order.shipping_address),
        "option": option.name if option and not option.pickup else "",
        "position": position,
        "parcel": parcel_rows(order, dates)[position - 1] if position else None,
        "positions": positions,
        "has_rest": bool(unshipped),
        "lines": [
            {
                "name": line_name(product_of(lines, item)),
                "sku": shop_sku(product_of(lines, item)),
                "quantity": item["quantity"],
                "ordered": max(lines[item["index"]].get("quantity", 0), item["quantity"]),
            }
            for item in items
        ],
    }


def _goods(quantities: dict[int, int], order: Order) -> dict[int, int]:
    """Leave out downloads, and lines without units."""
    digital = digital_lines(order)
    return {index: count for index, count in quantities.items() if count and index not in digital}

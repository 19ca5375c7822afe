"""Read the parcels of WooCommerce's optional Fulfillments feature."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from orders.stores.records import OrderSnapshot, StoredOrder, StoredParcel, StoredStatus
from orders.stores.woocommerce.client import Client, as_list
from orders.stores.woocommerce.order_sync.copies import DETAIL, meta_value
from orders.stores.woocommerce.refunds.refund_lines import lines_left
from orders.stores.woocommerce.refunds.staff_edits import paid_indexes
from orders.stores.woocommerce.values import plain_name, tracking_link

# The API has only a carrier's slug. Its other words are capitalised.
SPELLINGS = ("DHL", "DPD", "FedEx", "GLS", "InPost", "PostNL", "PostNord", "TNT", "UPS", "USPS")
# The admin's form always saves the first of these. An automatic fulfilment has none, and is made
# at payment for any downloadable product, even one that must be posted too.
SHIPMENT_KEYS = ("_shipping_option", "_tracking_number", "_tracking_url", "_shipment_provider")
UNREADABLE = (
    "The order has fulfilments that Sarvex cannot read, so more may have shipped than it shows."
    " Turn Fulfillments back on in the store, or complete the order there once it has all shipped."
)

Record = dict[str, Any]


def with_parcels(client: Client, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
    """Add the shipped fulfilments, oldest first. An order without any costs no request.

    Turning the feature off hides them, perhaps for good, so the sync continues. It reports them
    until either side has shipped the whole order.
    """
    if not stored.parcels_status or stored.status == StoredStatus.DELETED:
        return stored
    reply = client.get(f"orders/{stored.id}/fulfillments", {}, allow="rest_no_route")
    if reply.error:
        is_shipped = order.is_shipped or stored.status == StoredStatus.SHIPPED
        return stored if is_shipped else replace(stored, problems=(*stored.problems, UNREADABLE))
    shipped = sorted(filter(_has_shipped, as_list(reply)), key=lambda entry: int(entry["id"]))
    if not shipped:
        return stored
    record = client.get(f"orders/{stored.id}", DETAIL).body
    indexes = paid_indexes(order, lines_left(record, ()))
    return replace(stored, parcels=tuple(_parcel(entry, indexes) for entry in shipped))


def _has_shipped(fulfilment: Record) -> bool:
    is_fulfilled = fulfilment["is_fulfilled"] in (True, "1")  # a draft has "0"
    return is_fulfilled and any(meta_value(fulfilment, key) for key in SHIPMENT_KEYS)


def _parcel(fulfilment: Record, indexes: Mapping[int, int]) -> StoredParcel:
    items: Any = meta_value(fulfilment, "_items") or ()
    quantities, goods = Counter[int](), Counter[str]()
    for item in items.values() if isinstance(items, dict) else items:
        goods[str(item["item_id"])] += int(item["qty"])
        if (index := indexes.get(int(item["item_id"]))) is not None:
            quantities[index] += int(item["qty"])
    return StoredParcel(
        id=str(int(fulfilment["id"])),
        quantities=dict(+quantities),
        goods=dict(+goods),
        carrier=_carrier(fulfilment) or None,
        tracking_number=plain_name(meta_value(fulfilment, "_tracking_number")) or None,
        tracking_url=tracking_link(meta_value(fulfilment, "_tracking_url")),
    )


def _carrier(fulfilment: Record) -> str:
    slug = plain_name(meta_value(fulfilment, "_shipment_provider"), max_length=100)
    if slug in ("", "other"):
        return plain_name(meta_value(fulfilment, "_provider_name"), max_length=100)
    names = {name.lower(): name for name in SPELLINGS}
    words = (names.get(word, word.capitalize()) for word in slug.split("-"))
    return " ".join(words) if slug.islower() else slug

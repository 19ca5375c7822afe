"""The shipping option and the parcels in the orders export."""

from __future__ import annotations

from datetime import datetime
from zoneinfo import ZoneInfo

from orders.accounting.replacements import deliveries, parcel_purpose
from orders.accounting.shipments import paid_option, parcel_names, shipments_of
from orders.base.order_items import Parcel
from orders.models import Order
from orders.purchases.purchase_lists import ListedPurchase


def shipping_cells(purchase: ListedPurchase, zone: ZoneInfo) -> dict[str, str]:
    """`tracking_url` is the newest parcel's, and `delivered_at` is when all had arrived."""
    option, order = paid_option(purchase.checkout), purchase.order
    cells = {
        "shipping_option": option.name if option else "",
        "pickup": str(option.pickup).lower() if option else "",
        **dict.fromkeys(("tracking_url", "delivered_at", "shipments"), ""),
    }
    if order and (parcels := shipments_of(order)):
        cells["tracking_url"] = parcels[-1]["tracking_url"] or ""
        cells["shipments"] = " | ".join(_describe(order, parcel, zone) for parcel in parcels)
        times = [at or "" for _, at in deliveries(order)]
        if order.status == Order.Status.SHIPPED and times and all(times):
            cells["delivered_at"] = _local(max(times), zone).isoformat(timespec="seconds")
    return cells


def _describe(order: Order, parcel: Parcel, zone: ZoneInfo) -> str:
    details = [parcel["carrier"], parcel["tracking_number"], parcel["tracking_url"]]
    if at := parcel["delivered_at"]:
        details.append(f"delivered {_local(at, zone):%Y-%m-%d}")
    items = "; ".join(parcel_names(order, parcel, times="x"))
    items = ": ".join(filter(None, [parcel_purpose(parcel), items]))
    return f"{items} ({', '.join(filter(None, details))})" if any(details) else items


def _local(time: str, zone: ZoneInfo) -> datetime:
    return datetime.fromisoformat(time).astimezone(zone)

"""`wc/v3/orders/<id>/fulfillments`, an optional feature. Only the shop's staff change them."""

from __future__ import annotations

from collections import Counter

from . import lifecycle
from .order_lines import set_meta
from .shop import Record, Shop
from .wire import ApiError, Params, Reply, no_route

STATUS_KEY = "_fulfillment_status"


def list_fulfillments(shop: Shop, params: Params, order_id: int) -> Reply:
    """Return drafts too, oldest first. The list has no pages."""
    if not shop.options["fulfillments"]:
        raise no_route()
    order = shop.get("orders", order_id)
    if order is None:
        raise ApiError(404, "woocommerce_rest_order_invalid_id", "Invalid order ID.")
    return Reply(list(order.get("fulfillments", {}).values()))


def save(shop: Shop, order: Record, fulfillment_id: int, meta: Record, *, is_draft: bool) -> int:
    """Add or replace a fulfilment, and return its id. The order keeps its status."""
    fulfillment_id = fulfillment_id or shop.next_id("fulfillment")
    now = f"{shop.dates(updated=shop.now)['date_updated_gmt']}Z"
    meta = meta if is_draft else meta | {"_date_fulfilled": now}
    order.setdefault("fulfillments", {})[str(fulfillment_id)] = {
        "id": fulfillment_id,
        "entity_type": "WC_Order",
        "entity_id": str(order["id"]),
        "status": "unfulfilled" if is_draft else "fulfilled",
        "is_fulfilled": "0" if is_draft else "1",
        "date_updated": now,
        "date_deleted": None,
        "meta_data": [
            {"id": shop.next_id("fulfillment_meta"), "key": key, "value": value}
            for key, value in meta.items()
            if value
        ],
    }
    update_order(shop, order)
    return fulfillment_id


def update_order(shop: Shop, order: Record) -> None:
    """Follow a change of the fulfilments. With posts storage, a real order keeps its date."""
    order["modified"], fulfillments = shop.now, order["fulfillments"].values()
    if not fulfillments:
        order["meta_data"] = [entry for entry in order["meta_data"] if entry["key"] != STATUS_KEY]
        return
    states = Counter(entry["status"] for entry in fulfillments)
    packed = sum(item["qty"] for entry in fulfillments for item in entry["meta_data"][0]["value"])
    owners = (order, *lifecycle.refunds_of(shop, order))
    units = sum(item["quantity"] for owner in owners for item in owner.get("line_items", ()))
    status = "partially_fulfilled" if states["unfulfilled"] or packed < units else "fulfilled"
    set_meta(shop, order, STATUS_KEY, status if states["fulfilled"] else "unfulfilled")

"""`wc/v3/orders/<id>/notes`. The notes that WooCommerce adds by itself are not simulated."""

from __future__ import annotations

from .shop import Record, Shop
from .wire import ApiError, Params, Reply


def _order(shop: Shop, order_id: int) -> Record:
    order = shop.get("orders", order_id)
    if order is None:
        raise ApiError(404, "woocommerce_rest_order_invalid_id", "Invalid order ID.")
    return order


def list_notes(shop: Shop, params: Params, order_id: int) -> Reply:
    """Return all of the order's notes, newest first. The list has no pages."""
    return Reply(_order(shop, order_id).get("notes", [])[::-1])


def create_note(shop: Shop, params: Params, order_id: int) -> Reply:
    """A repeat is a second note. The order's modification time stays."""
    if "note" not in params:
        raise ApiError(400, "rest_missing_callback_param", "Missing parameter(s): note")
    order = _order(shop, order_id)
    note = {
        "id": shop.next_id("comment"),
        "author": "WooCommerce",
        **shop.dates(created=shop.now),
        "note": params.text("note"),
        "customer_note": bool(params.boolean("customer_note")),
    }
    order.setdefault("notes", []).append(note)
    return Reply(note, 201)


def delete_note(shop: Shop, params: Params, order_id: int, note_id: int) -> Reply:
    notes = _order(shop, order_id).get("notes", [])
    for index, note in enumerate(notes):
        if note["id"] == note_id:
            return Reply(notes.pop(index))
    raise ApiError(404, "woocommerce_rest_invalid_id", "Invalid resource ID.")

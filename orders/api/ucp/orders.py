"""Render an order for UCP. Both versions have the same shape."""

from __future__ import annotations

from typing import Any

from orders.api.protocols.orders import CANCELLATION, Adjustment, PlacedOrder, placed_order
from orders.api.ucp.addresses import postal_address
from orders.api.ucp.amounts import line_items, totals
from orders.api.ucp.capabilities import ORDER
from orders.base.json_documents import time_text
from orders.checkouts.delivery import delivery_method
from orders.models import Order

Lines = list[dict[str, Any]]

CAPTURE_FAILED = {
    "type": "warning",
    "code": "payment_failed",
    "content": "The payment failed after the order was placed. Contact the merchant.",
}


def render_order(order: Order, *, version: str, base_url: str, reader: str = "") -> dict[str, Any]:
    """Return the whole order as it is now."""
    placed = placed_order(order.id, base_url=base_url, reader=reader)
    lines = line_items(placed.order.checkout, placed.quote)
    references = [{"id": line["id"], "quantity": line["quantity"]} for line in lines]
    document = {
        "ucp": {
            "version": version,
            "status": "success",
            "capabilities": {ORDER: [{"version": version}]},
        },
        "id": order.id,
        "checkout_id": order.checkout_id,
        "permalink_url": placed.permalink_url,
        "currency": order.currency.upper(),
        "line_items": [_line(placed, line) for line in lines],
        "fulfillment": {
            "expectations": _expectations(placed, references),
            "events": _events(placed, references),
        },
        "adjustments": [_adjustment(adjustment, references) for adjustment in placed.adjustments],
        "totals": totals(placed.quote),
    }
    if placed.order.merchant_order_id:
        document["label"] = placed.order.merchant_order_id
    if placed.order.capture_failed:
        document["messages"] = [CAPTURE_FAILED]
    return document


def _line(placed: PlacedOrder, line: dict[str, Any]) -> dict[str, Any]:
    quantity = {
        "original": line["quantity"],
        "total": 0 if placed.is_called_off else line["quantity"],
        "fulfilled": line["quantity"] if placed.shipped_at else 0,
    }
    return line | {"quantity": quantity, "status": placed.line_status}


def _expectations(placed: PlacedOrder, lines: Lines) -> list[dict[str, Any]]:
    address, method = placed.order.shipping_address or {}, delivery_method(placed.quote)
    if (method == "shipping" and not address) or placed.is_called_off:
        return []
    expectation = {
        "id": "exp_1",
        "line_items": lines,
        "method_type": method,
        "destination": postal_address(address) if method == "shipping" else {},
    }
    if description := placed.shipping_description:
        expectation["description"] = description
    return [expectation]


def _events(placed: PlacedOrder, lines: Lines) -> list[dict[str, Any]]:
    if placed.shipped_at is None:
        return []
    event = {
        "id": placed.shipment_id,
        "occurred_at": time_text(placed.shipped_at),
        "type": "shipped",
        "line_items": lines,
    }
    return [event | placed.tracking]


def _adjustment(adjustment: Adjustment, lines: Lines) -> dict[str, Any]:
    document: dict[str, Any] = {
        "id": adjustment.id,
        "type": adjustment.type,
        "occurred_at": time_text(adjustment.occurred_at),
        "status": adjustment.status,
        "totals": [{"type": "total", "amount": -adjustment.amount}],
    }
    if adjustment.type == CANCELLATION:
        document["line_items"] = [line | {"quantity": -line["quantity"]} for line in lines]
    return document

"""Render an order for ACP."""

from __future__ import annotations

from typing import Any

from orders.api.acp.contacts import render_details
from orders.api.protocols.orders import (
    CANCELLATION,
    COMPLETED,
    REFUND,
    Adjustment,
    PlacedOrder,
    placed_order,
)
from orders.base.json_documents import time_text
from orders.checkouts.delivery import delivery_method
from orders.models import Order
from orders.stores.quotes import QuotedLine


def render_order(order: Order, *, base_url: str) -> dict[str, Any]:
    """Return the whole order as it is now."""
    placed = placed_order(order.id, base_url=base_url)
    document = {
        "type": "order",
        "id": order.id,
        "checkout_session_id": order.checkout_id,
        "permalink_url": placed.permalink_url,
        "status": _status(placed),
        "line_items": [_line(placed, line_id, line) for line_id, line in _lines(placed)],
        "fulfillments": _fulfillments(placed),
        "adjustments": [_adjustment(placed, adjustment) for adjustment in placed.adjustments],
        "totals": _totals(placed),
    }
    if placed.order.merchant_order_id:
        document["order_number"] = placed.order.merchant_order_id
    return document


def _lines(placed: PlacedOrder) -> list[tuple[str, QuotedLine]]:
    """Return the lines with the ids that they had in the session."""
    return [(f"li_{number}", line) for number, line in enumerate(placed.quote.lines, start=1)]


def _references(placed: PlacedOrder) -> list[dict[str, Any]]:
    return [{"id": line_id, "quantity": line.quantity} for line_id, line in _lines(placed)]


def _status(placed: PlacedOrder) -> str:
    if placed.is_called_off:
        return "canceled"
    if placed.order.capture_failed and not placed.shipped_at:
        return "manual_review"
    return str(placed.order.status)


def _line(placed: PlacedOrder, line_id: str, line: QuotedLine) -> dict[str, Any]:
    return {
        "id": line_id,
        "title": line.name or line.sku or line_id,
        **({"product_id": line.sku} if line.sku else {}),
        "quantity": {
            "ordered": line.quantity,
            "current": 0 if placed.is_called_off else line.quantity,
            "fulfilled": line.quantity if placed.shipped_at else 0,
        },
        "unit_price": line.unit_amount,
        "subtotal": line.subtotal - line.discount,
        "status": placed.line_status,
    }


def _fulfillments(placed: PlacedOrder) -> list[dict[str, Any]]:
    address, method = placed.order.shipping_address, delivery_method(placed.quote)
    if method == "shipping" and not address and not placed.shipped_at:
        return []
    fulfillment: dict[str, Any] = {
        "id": "ful_1",
        "type": method,
        "status": "canceled" if placed.is_called_off else "pending",
        "line_items": _references(placed),
    }
    if address and method == "shipping":
        fulfillment["destination"] = render_details(address, None)["address"]
    if description := placed.shipping_description:
        fulfillment["description"] = description
    if placed.shipped_at:
        at = time_text(placed.shipped_at)
        events = [{"id": "evt_shipped", "type": "shipped", "occurred_at": at}]
        fulfillment |= {"status": "shipped", **placed.tracking, "events": events}
    return [fulfillment]


def _adjustment(placed: PlacedOrder, adjustment: Adjustment) -> dict[str, Any]:
    document: dict[str, Any] = {
        "id": adjustment.id,
        "type": adjustment.type,
        "occurred_at": time_text(adjustment.occurred_at),
        "status": adjustment.status,
        "amount": adjustment.amount,
        "currency": placed.order.currency,
    }
    if adjustment.type == CANCELLATION:
        document["line_items"] = _references(placed)
    return document


def _totals(placed: PlacedOrder) -> list[dict[str, Any]]:
    quote = placed.quote
    items_discount = min(sum(line.discount for line in quote.lines), quote.discount_amount)
    refunded = sum(
        adjustment.amount
        for adjustment in placed.adjustments
        if (adjustment.type, adjustment.status) == (REFUND, COMPLETED)
    )
    totals = [
        ("items_base_amount", "Items", quote.subtotal),
        ("items_discount", "Item discounts", items_discount),
        ("subtotal", "Subtotal", quote.subtotal - items_discount),
        ("discount", "Discount", quote.discount_amount - items_discount),
        ("fulfillment", "Shipping", quote.shipping_amount),
        ("tax", "Tax", quote.tax_amount),
        ("total", "Total", placed.order.amount_total),
        ("amount_refunded", "Refunded", refunded),
    ]
    return [
        {"type": name, "display_text": text, "amount": amount}
        for name, text, amount in totals
        if amount or name in ("items_base_amount", "subtotal", "total")
    ]

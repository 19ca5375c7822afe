"""Render an order for ACP."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from orders.accounting.order_units import has_shipped, units_of
from orders.api.acp.contacts import render_details
from orders.api.acp.totals import render_totals
from orders.api.protocols.orders import (
    COMPLETED,
    REFUND,
    Adjustment,
    PlacedOrder,
    Shipment,
    placed_order,
)
from orders.base.json_documents import time_text
from orders.base.locales import use_locale
from orders.checkouts.delivery import delivery_method
from orders.models import Order
from orders.stores.quotes import QuotedLine


def render_order(order: Order, *, base_url: str) -> dict[str, Any]:
    placed = placed_order(order.id, base_url=base_url)
    return {
        "type": "order",
        "id": order.id,
        **({"order_number": number} if (number := placed.order.public_number) else {}),
        "checkout_session_id": order.checkout_id,
        "permalink_url": placed.permalink_url,
        "status": _status(placed),
        "line_items": [_line(placed, *entry) for entry in enumerate(placed.goods)],
        "fulfillments": _fulfillments(placed),
        "adjustments": [_adjustment(placed, adjustment) for adjustment in placed.adjustments],
        "totals": _totals(placed),
    }


def _line_id(index: int) -> str:
    """Return the id that the line had in the session."""
    return f"li_{index + 1}"


def _references(quantities: Mapping[int, int]) -> list[dict[str, Any]]:
    return [{"id": _line_id(index), "quantity": count} for index, count in quantities.items()]


def _status(placed: PlacedOrder) -> str:
    if placed.is_cancelled:
        return "canceled"
    if has_shipped(placed.order):
        return "shipped"
    return "manual_review" if placed.order.capture_failed else str(placed.order.status)


def _line(placed: PlacedOrder, index: int, line: QuotedLine) -> dict[str, Any]:
    line_id, units = _line_id(index), placed.lines[index]
    return {
        "id": line_id,
        "title": line.title or line_id,
        **({"product_id": line.sku} if line.sku else {}),
        "quantity": {
            "ordered": line.quantity,
            "current": units.current,
            "fulfilled": units.fulfilled,
        },
        "unit_price": line.unit_amount,
        "subtotal": line.subtotal - line.discount,
        "status": units.status,
    }


def _fulfillments(placed: PlacedOrder) -> list[dict[str, Any]]:
    """Return one fulfilment for each parcel, and one for the unshipped items."""
    address, method = placed.order.shipping_address, delivery_method(placed.quote)
    shared: dict[str, Any] = {"type": method}
    if address and method == "shipping":
        shared["destination"] = render_details(address, None)["address"]
    if description := placed.shipping_description:
        shared["description"] = description
    parts = [_shipped(*entry) for entry in enumerate(placed.shipments, start=1)]
    if (unshipped := _unshipped(placed)) and (address or method != "shipping"):
        status = "canceled" if placed.is_cancelled else "pending"
        parts.append({"status": status, "line_items": _references(unshipped)})
    return [{"id": f"ful_{number}", **shared, **part} for number, part in enumerate(parts, start=1)]


def _unshipped(placed: PlacedOrder) -> dict[int, int]:
    if placed.is_cancelled:
        counts = [units.ordered - units.shipped for units in units_of(placed.order)]
    else:
        counts = [units.current - units.fulfilled for units in placed.lines]
    return {index: count for index, count in enumerate(counts) if count}


def _shipped(number: int, parcel: Shipment) -> dict[str, Any]:
    event_id = "evt_shipped" if number == 1 else f"evt_shipped_{number}"
    events = [{"id": event_id, "type": "shipped", "occurred_at": parcel.shipped_at}]
    if at := parcel.delivered_at:
        events.append({"id": parcel.delivered_id, "type": "delivered", "occurred_at": at})
    return {
        "status": events[-1]["type"],
        "line_items": _references(parcel.quantities),
        **parcel.tracking,
        **({"description": parcel.description} if parcel.description else {}),
        "events": events,
    }


def _adjustment(placed: PlacedOrder, adjustment: Adjustment) -> dict[str, Any]:
    document: dict[str, Any] = {
        "id": adjustment.id,
        "type": adjustment.type,
        "occurred_at": time_text(adjustment.occurred_at),
        "status": adjustment.status,
        "amount": adjustment.amount,
        "currency": placed.order.currency,
    }
    if adjustment.quantities:
        document["line_items"] = _references(adjustment.quantities)
    return document


def _totals(placed: PlacedOrder) -> list[dict[str, Any]]:
    refunded = sum(
        adjustment.amount
        for adjustment in placed.adjustments
        if (adjustment.type, adjustment.status) == (REFUND, COMPLETED)
    )
    with use_locale(placed.order.checkout.locale):
        return render_totals(placed.quote, refunded=refunded)

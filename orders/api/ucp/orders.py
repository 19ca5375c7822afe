"""Render an order for UCP. Both versions have the same shape."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from orders.api.protocols.orders import Adjustment, LineProgress, PlacedOrder, placed_order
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
    placed = placed_order(order.id, base_url=base_url, reader=reader)
    lines = line_items(placed.order.checkout, placed.quote, placed.added)
    document = {
        "ucp": {
            "version": version,
            "status": "success",
            "capabilities": {ORDER: [{"version": version}]},
        },
        "id": order.id,
        **({"label": number} if (number := placed.order.public_number) else {}),
        "checkout_id": order.checkout_id,
        "permalink_url": placed.permalink_url,
        "currency": order.currency.upper(),
        "line_items": [_line(*pair) for pair in zip(lines, placed.lines, strict=True)],
        "fulfillment": {
            "expectations": _expectations(placed, lines),
            "events": list(_events(placed, lines)),
        },
        "adjustments": [_adjustment(adjustment, lines) for adjustment in placed.adjustments],
        "totals": totals(placed.quote),
    }
    if placed.order.capture_failed:
        document["messages"] = [CAPTURE_FAILED]
    return document


def _line(line: dict[str, Any], units: LineProgress) -> dict[str, Any]:
    quantity = {"original": line["quantity"], "total": units.current, "fulfilled": units.fulfilled}
    return line | {"quantity": quantity, "status": units.status}


def _references(lines: Lines, quantities: Mapping[int, int]) -> Lines:
    return [{"id": lines[index]["id"], "quantity": count} for index, count in quantities.items()]


def _expectations(placed: PlacedOrder, lines: Lines) -> list[dict[str, Any]]:
    address, method = placed.order.shipping_address or {}, delivery_method(placed.quote)
    current = {index: line.current for index, line in enumerate(placed.lines) if line.current}
    if (method == "shipping" and not address) or not current:
        return []
    expectation = {
        "id": "exp_1",
        "line_items": _references(lines, current),
        "method_type": method,
        "destination": postal_address(address) if method == "shipping" else {},
    }
    if description := placed.shipping_description:
        expectation["description"] = description
    return [expectation]


def _events(placed: PlacedOrder, lines: Lines) -> Iterator[dict[str, Any]]:
    for parcel in placed.shipments:
        details = {"line_items": _references(lines, parcel.quantities), **parcel.tracking}
        if parcel.description:
            details["description"] = parcel.description
        for event_id, kind, at in (
            (parcel.shipped_id, "shipped", parcel.shipped_at),
            (parcel.delivered_id, "delivered", parcel.delivered_at),
        ):
            if at:
                yield {"id": event_id, "occurred_at": at, "type": kind, **details}


def _adjustment(adjustment: Adjustment, lines: Lines) -> dict[str, Any]:
    document: dict[str, Any] = {
        "id": adjustment.id,
        "type": adjustment.type,
        "occurred_at": time_text(adjustment.occurred_at),
        "status": adjustment.status,
        "totals": [{"type": "total", "amount": -adjustment.amount}],
    }
    if adjustment.quantities:
        removed = {index: -count for index, count in adjustment.quantities.items()}
        document["line_items"] = _references(lines, removed)
    return document

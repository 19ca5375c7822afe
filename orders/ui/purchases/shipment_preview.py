"""Decide which rows of a shipment are ready, which need a decision, and which are skipped."""

from __future__ import annotations

import uuid
from collections.abc import Collection

from django.db import transaction

from orders.base.order_items import ItemQuantity
from orders.base.spreadsheet_damage import damage
from orders.core.order_units import parcels_of
from orders.core.purchase_status.flags import Sign
from orders.core.purchase_status.labels import EXCLUDED
from orders.core.purchase_status.states import PurchaseState
from orders.core.shipments import item_names, paid_option
from orders.core.shipping_holds import Code
from orders.fulfilment.parcel_contents import left_to_ship
from orders.models import Order, ShipmentBatch, ShipmentLine
from orders.purchases.purchase_facts import states_of_orders
from orders.search.named_orders import orders_by_name
from orders.ui.purchases.shipment_lines import (
    LONGEST_CARRIER,
    LONGEST_TRACKING_NUMBER,
    WrittenLine,
)
from orders.ui.viewer import Viewer

Status = ShipmentLine.Status
# A batch offers to override these holds. The others need the order's own form.
REVIEWABLE = {
    Code.REFUND_FAILED,
    Code.AMOUNT_UNASSIGNED,
    Code.CANCELLATION_REQUESTED,
    Code.ADDRESS_REQUESTED,
    Code.ADDRESS_MISSING,
    Code.LIKELY_DUPLICATE,
}


def find_orders(viewer: Viewer, names: set[str]) -> dict[str, list[Order]]:
    """Return the viewer's orders by name."""
    merchants = [viewer.merchant.id] if viewer.merchant else None
    return orders_by_name(names, merchants=merchants)


@transaction.atomic
def save_preview(written: list[WrittenLine], viewer: Viewer, *, source: str) -> ShipmentBatch:
    """Store the rows with what each will do, as a new batch."""
    orders = find_orders(viewer, {line.order for line in written})
    matched = [found[0] for found in orders.values() if len(found) == 1]
    states = states_of_orders(matched)
    batch = ShipmentBatch.objects.create(id=uuid.uuid4(), actor=viewer.actor, source=source)
    first_rows: dict[str, int] = {}
    lines = []
    for line in written:
        found = orders.get(line.order, [])
        order = found[0] if len(found) == 1 else None
        problem, warning = _problem(line, found, states), ""
        if order and not problem and first_rows.setdefault(order.id, line.number) != line.number:
            problem = f"Row {first_rows[order.id]} already has this order."
        holds = states[order.id].holds if order and not problem else ()
        if order and not problem:
            warnings = [*map(str, holds), line.warning, _repeat_warning(order, line)]
            warning = " ".join(filter(None, warnings))
        lines.append(
            ShipmentLine(
                batch=batch,
                number=line.number,
                text=line.text,
                order=order,
                carrier=line.carrier[:LONGEST_CARRIER],
                tracking_number=line.tracking_number[:LONGEST_TRACKING_NUMBER],
                status=Status.LEFT_OUT if problem or warning else Status.READY,
                detail=problem,
                warning=warning,
                holds=[hold.code for hold in holds],
            )
        )
    ShipmentLine.objects.bulk_create(lines)
    return batch


def ship_anyway(batch: ShipmentBatch, numbers: Collection[int]) -> None:
    """Make rows with a warning ready. Rows with an error stay out."""
    held = batch.lines.filter(status=Status.LEFT_OUT, number__in=numbers).exclude(warning="")
    held.update(status=Status.READY)


def check_again(batch: ShipmentBatch) -> None:
    """Stop the rows whose orders have changed: the preview may be hours old.

    An order that was shipped without its row being marked passes. After a restore, rows wait.
    """
    lines = batch.lines.filter(status=Status.READY, order__status__in=Order.UNSHIPPED)
    rows = [(line, line.order) for line in lines.select_related("order") if line.order]
    states = states_of_orders(order for _, order in rows)
    for line, order in rows:
        state, row, seen = states[order.id], lines.filter(id=line.id), line.holds or []
        if state.code == Sign.RESTORING and not state.is_excluded:
            continue
        if reason := _obstacle(order, state):
            row.update(status=Status.REFUSED, detail=reason)
        elif new := [hold for hold in state.holds if hold.code not in seen]:
            row.update(
                status=Status.LEFT_OUT,
                warning=" ".join([*map(str, new), line.warning]).strip(),
                holds=[*seen, *(hold.code for hold in new)],
            )


def packing_notes(line: ShipmentLine) -> list[str]:
    """Return the paid shipping option, and the items if they are not the whole order."""
    order = line.order
    if order is None:
        return []
    notes = [str(option)] if (option := paid_option(order.checkout)) else []
    left = left_to_ship(order)
    is_part = sum(left.values()) < sum(item["quantity"] for item in order.line_items)
    if left and is_part and line.status != Status.SHIPPED:
        items = [ItemQuantity(index=index, quantity=count) for index, count in left.items()]
        notes.append(f"Left to ship: {', '.join(item_names(order, items))}")
    return notes


def _repeat_warning(order: Order, line: WrittenLine) -> str:
    """A file can list a partly shipped order again, with the parcel that has left."""
    numbers = [parcel["tracking_number"] for parcel in parcels_of(order)]
    return "An earlier parcel has this tracking number." if line.tracking_number in numbers else ""


def _problem(line: WrittenLine, found: list[Order], states: dict[str, PurchaseState]) -> str:
    if line.error:
        return f"Row {line.number}: {line.error}"
    if not line.order:
        return f"Row {line.number}: The order number is missing."
    if not found:
        cause = damage(line.order)
        return f"Row {line.number}: The order number {cause}" if cause else "Order not found."
    if len(found) > 1:
        return "Several orders have this number. Use the order ID."
    if found[0].status == Order.Status.SHIPPED:
        return "Already shipped. To change its tracking, open the order and choose Edit tracking."
    return _obstacle(found[0], states[found[0].id])


def _obstacle(order: Order, state: PurchaseState) -> str:
    """Return why a batch cannot ship the order, even after a review."""
    is_reviewable = all(hold.code in REVIEWABLE for hold in state.holds)
    if is_reviewable and order.status == Order.Status.CONFIRMED and left_to_ship(order):
        return ""
    return EXCLUDED if state.is_excluded else f"{state.word}. {state.advice}".strip()

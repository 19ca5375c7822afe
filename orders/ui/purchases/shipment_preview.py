"""Decide which rows of a shipment are ready, which need a decision, and which are skipped."""

from __future__ import annotations

import uuid
from collections import defaultdict
from collections.abc import Collection, Iterable

from django.db import transaction

from orders.accounting.order_units import parcels_of
from orders.accounting.shipments import item_names, paid_option
from orders.accounting.shipping_holds import Code
from orders.base.order_items import ItemQuantity, Parcel
from orders.base.spreadsheets.spreadsheet_damage import damage, restored_number
from orders.core.purchase_status.flags import StatusFlag
from orders.core.purchase_status.labels import EXCLUDED
from orders.core.purchase_status.states import PurchaseState
from orders.core.rules.item_rules import quantities_of
from orders.fulfilment.parcel_contents import left_to_ship
from orders.fulfilment.shared_numbers import SHARED, shared_number_warnings
from orders.fulfilment.tracking_numbers import plain_number
from orders.models import Order, ShipmentBatch, ShipmentLine
from orders.purchases.purchase_facts import states_of_orders
from orders.search.named_orders import orders_by_name
from orders.ui.purchases.advice import adapt_advice
from orders.ui.purchases.shipment_lines import (
    MAX_CARRIER_LENGTH,
    MAX_TRACKING_LENGTH,
    ParsedLine,
)
from orders.ui.purchases.shipment_plans import CannotShip, plan_parcels
from orders.ui.viewer import Viewer

Status = ShipmentLine.Status
MAX_PADDED_LENGTH = 10  # of an order number with leading zeros
# A batch offers to override these holds. The others need the order's own form.
REVIEWABLE = {
    Code.RESTORED,
    Code.RECOVERED,
    Code.REFUND_FAILED,
    Code.AMOUNT_UNASSIGNED,
    Code.CANCELLATION_REQUESTED,
    Code.ADDRESS_REQUESTED,
    Code.ADDRESS_MISSING,
    Code.LIKELY_DUPLICATE,
}


def find_orders(viewer: Viewer, names: set[str]) -> dict[str, list[Order]]:
    """Return the viewer's orders by name, or else by the number that a spreadsheet rewrote."""
    merchants = [viewer.merchant.id] if viewer.merchant else None
    orders = orders_by_name(names, merchants=merchants)
    numbers = {name: restored_number(name.removeprefix("#")) for name in names - orders.keys()}
    spellings = {
        name: {number.zfill(width) for width in range(MAX_PADDED_LENGTH + 1)}
        for name, number in numbers.items()
        if number.isdecimal()
    }
    found = orders_by_name(set().union(*spellings.values()), merchants=merchants)
    for name, padded in spellings.items():
        # A padded number could be the end of an unrelated order's id.
        others = {
            row for each in padded for row in found.get(each, ()) if not row.id.endswith(each)
        }
        orders[name] = found.get(numbers[name], list(others))
    return orders


@transaction.atomic
def save_preview(written: list[ParsedLine], viewer: Viewer, *, source: str) -> ShipmentBatch:
    """Store a new batch, with one line for all the rows of an order."""
    orders = find_orders(viewer, {line.order for line in written})
    matched = [matches[0] for matches in orders.values() if len(matches) == 1]
    states = states_of_orders(matched)
    batch = ShipmentBatch.objects.create(id=uuid.uuid4(), actor=viewer.actor, source=source)
    groups: dict[str | int, list[ParsedLine]] = defaultdict(list)
    for row in written:
        matches = orders.get(row.order, [])
        groups[matches[0].id if len(matches) == 1 else row.number].append(row)
    lines = [_line(batch, rows, orders.get(rows[0].order, []), states) for rows in groups.values()]
    shared = shared_number_warnings(_numbers(lines))
    for line in lines:
        if not line.detail and (warning := shared.get(line.order_id or "")):
            line.status, line.warning = Status.LEFT_OUT, f"{line.warning} {warning}".strip()
        line.detail = adapt_advice(line.detail, viewer)
        line.warning = adapt_advice(line.warning, viewer)
    ShipmentLine.objects.bulk_create(lines)
    return batch


def _numbers(lines: Iterable[ShipmentLine]) -> list[tuple[Order, str | None]]:
    """A skipped row counts too, because its label exists."""
    return [
        (line.order, number)
        for line in lines
        for number in [each["tracking_number"] for each in line.parcels or ()]
        or [line.tracking_number]
        if line.order
    ]


def _line(
    batch: ShipmentBatch,
    rows: list[ParsedLine],
    matches: list[Order],
    states: dict[str, PurchaseState],
) -> ShipmentLine:
    """An order ships with all of its rows or with none."""
    row = next((row for row in rows if row.error), rows[0])
    order = matches[0] if len(matches) == 1 else None
    line = ShipmentLine(
        batch=batch,
        number=row.number,
        text=row.text,
        order=order,
        carrier=row.carrier[:MAX_CARRIER_LENGTH],
        tracking_number=row.tracking_number[:MAX_TRACKING_LENGTH],
        status=Status.LEFT_OUT,
        detail=_problem(row, matches, states),
    )
    if order is None or line.detail:
        return line
    try:
        plan = plan_parcels(order, rows, _parcels_by_number(order))
    except CannotShip as error:
        line.detail = str(error)
        return line
    first, holds = plan.parcels[0], states[order.id].holds
    line.carrier, line.tracking_number = first["carrier"] or "", first["tracking_number"] or ""
    is_remainder = first["line_items"] and quantities_of(first["line_items"]) == left_to_ship(order)
    is_plain = is_remainder and len(plan.parcels) == 1 and not first.get("tracking_url")
    line.parcels = None if is_plain else plan.parcels
    line.holds = [hold.code for hold in holds]
    line.warning = " ".join([*map(str, holds), *plan.warnings])
    line.status = Status.LEFT_OUT if line.warning else Status.READY
    return line


def ship_anyway(batch: ShipmentBatch, numbers: Collection[int], seen: str | None = None) -> None:
    """Make rows with a warning ready. Rows with an error stay out.

    So does a row with a hold that is not in `seen`, the page's `row:code` pairs.
    """
    held = batch.lines.filter(status=Status.LEFT_OUT, number__in=numbers).exclude(warning="")
    shown = set((seen or "").split())
    for line in held:
        if seen is None or {f"{line.number}:{code}" for code in line.holds or ()} <= shown:
            held.filter(id=line.id, warning=line.warning).update(status=Status.READY)


def revalidate(batch: ShipmentBatch) -> None:
    """Stop the rows whose orders have changed: the preview may be hours old.

    An order that was shipped without its row being marked passes. After a restore, rows wait.
    """
    lines = batch.lines.filter(status=Status.READY, order__status__in=Order.UNSHIPPED)
    rows = [(line, line.order) for line in lines.select_related("order") if line.order]
    states = states_of_orders(order for _, order in rows)
    shared = shared_number_warnings(_numbers(line for line, _ in rows))
    for line, order in rows:
        state, row, seen = states[order.id], lines.filter(id=line.id), line.holds or []
        if state.code == StatusFlag.RESTORING and not state.is_excluded:
            continue
        if reason := _blocking_reason(order, state):
            row.update(status=Status.REFUSED, detail=reason)
        elif new := [hold for hold in state.holds if hold.code not in seen]:
            row.update(
                status=Status.LEFT_OUT,
                warning=" ".join([*map(str, new), line.warning]).strip(),
                holds=[*seen, *(hold.code for hold in new)],
            )
        elif order.id in shared and SHARED not in line.warning:
            row.update(status=Status.LEFT_OUT, warning=f"{shared[order.id]} {line.warning}".strip())


def packing_notes(line: ShipmentLine) -> list[str]:
    """Return the paid shipping option, and the items if they are not the whole order."""
    order = line.order
    if order is None:
        return []
    notes = [str(option)] if (option := paid_option(order.checkout)) else []
    if line.parcels:
        for parcel in line.parcels:
            contents = ", ".join(item_names(order, parcel["line_items"])) or "additional box"
            notes.append(f"{parcel['tracking_number'] or 'Parcel'}: {contents}")
            notes += filter(None, [parcel.get("tracking_url")])
        return notes
    left = left_to_ship(order)
    is_part = sum(left.values()) < sum(item["quantity"] for item in order.line_items)
    if left and is_part and line.status != Status.SHIPPED:
        items = [ItemQuantity(index=index, quantity=count) for index, count in left.items()]
        notes.append(f"Left to ship: {', '.join(item_names(order, items))}")
    return notes


def _parcels_by_number(order: Order) -> dict[str, Parcel]:
    """Include numbers that were corrected, because the carrier's file still has them."""
    parcels = parcels_of(order)
    by_id, by_number = {parcel["id"]: parcel for parcel in parcels}, {}
    for correction in order.shipping_corrections.all() if parcels else ():
        old = correction.previous
        by_number[old.get("tracking_number")] = by_id.get(old.get("shipment_id"), parcels[0])
    by_number |= {parcel["tracking_url"]: parcel for parcel in parcels}
    by_number |= {parcel["tracking_number"]: parcel for parcel in parcels}
    return {plain_number(number): parcel for number, parcel in by_number.items() if number}


def _problem(line: ParsedLine, matches: list[Order], states: dict[str, PurchaseState]) -> str:
    if line.error:
        return f"Row {line.number}: {line.error}"
    if not line.order:
        return f"Row {line.number}: The order number is missing."
    if not matches:
        cause = damage(line.order)
        return f"Row {line.number}: The order number {cause}" if cause else "Order not found."
    if len(matches) > 1:
        return "Several orders have this number. Use the order ID."
    if matches[0].status == Order.Status.SHIPPED:
        return EXCLUDED if matches[0].is_excluded else ""  # it can still get another box
    return _blocking_reason(matches[0], states[matches[0].id])


def _blocking_reason(order: Order, state: PurchaseState) -> str:
    """Return why a batch cannot ship the order, even after a review."""
    is_reviewable = all(hold.code in REVIEWABLE for hold in state.holds)
    if is_reviewable and order.status == Order.Status.CONFIRMED and left_to_ship(order):
        return ""
    return EXCLUDED if state.is_excluded else f"{state.label}. {state.advice}".strip()

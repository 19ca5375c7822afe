"""Ship many orders at once: lines are pasted or ticked, shown with what will happen, confirmed."""

from __future__ import annotations

import uuid
from collections.abc import Iterable
from datetime import timedelta
from hashlib import sha256

from django import forms
from django.core.exceptions import PermissionDenied
from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from idempotency.answers import Claim
from orders.core.purchase_signs import Sign
from orders.core.purchase_states import PurchaseState
from orders.errors import NotFound
from orders.fulfilment.ship_batch import ship_batch
from orders.models import Order, ShipmentBatch, ShipmentLine
from orders.people.forms.claims import claim_of
from orders.people.purchases.purchase_rows import name_of
from orders.people.purchases.shipment_lines import (
    LONGEST_CARRIER,
    LONGEST_TRACKING_NUMBER,
    MOST_LINES,
    WrittenLine,
    written_lines,
)
from orders.people.viewer import Viewer
from orders.purchases.purchase_facts import states_of_orders
from orders.search.named_orders import orders_by_name

PERMISSION = "orders.ship_order"
# Nobody looks at a page that loads for longer; then the person sees how far it has come.
AT_MOST = timedelta(seconds=8)
Status = ShipmentLine.Status


class LinesForm(forms.Form):
    """The lines, as they were pasted."""

    lines = forms.CharField(
        label="Order, tracking number, carrier",
        max_length=200_000,
        widget=forms.Textarea(attrs={"rows": 14, "spellcheck": "false"}),
        help_text="A line for each order, as copied from a spreadsheet or with commas. Name it by"
        " your own number, its id, or the end of its id. Tracking number and carrier are optional.",
    )

    def clean_lines(self) -> list[WrittenLine]:
        """Read the lines. Raises `ValidationError`: there are too many, or none."""
        lines = written_lines(self.cleaned_data["lines"])
        if not 1 <= len(lines) <= MOST_LINES:
            raise forms.ValidationError(f"Write from 1 to {MOST_LINES} lines, not {len(lines)}.")
        return lines


@require_http_methods(["GET", "HEAD", "POST"])
def ship_many(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Take lines, beginning with the ticked orders, and lead to what they will do."""
    _demand_permission(viewer)
    if request.method != "POST":
        ticked = viewer.orders().filter(id__in=request.GET.getlist("order")[:MOST_LINES])
        names = [f"{_written_name(order)}, " for order in _in_order(ticked)]
        form = LinesForm(initial={"lines": "\n".join(names)})
    else:
        form = LinesForm(request.POST)
        if form.is_valid():
            batch = _write_batch(form.cleaned_data["lines"], viewer)
            return redirect(viewer.address("shipment", intent=str(batch.id)))
    status = 400 if form.is_bound else 200
    context = {"form": form}
    return viewer.page(request, "people/ship_many.html", context, section="orders", status=status)


@require_http_methods(["GET", "HEAD", "POST"])
def shipment(request: HttpRequest, viewer: Viewer, intent: uuid.UUID) -> HttpResponse:
    """Show what each line will do, or has done; a POST ships those that are ready."""
    _demand_permission(viewer)
    batch = ShipmentBatch.objects.filter(id=intent, actor=viewer.actor).first()
    if batch is None:
        raise NotFound("No such shipment.")
    if request.method == "POST":
        _refuse_changed(batch)
        ship_batch(
            batch,
            claim_of=lambda line: _claim_of(line, viewer, request),
            at_most=AT_MOST,
            now=timezone.now(),
        )
        return redirect(request.path)
    lines = sorted(
        batch.lines.select_related("order").order_by("number"),
        key=lambda line: line.status not in (Status.LEFT_OUT, Status.REFUSED),  # those first
    )
    counts = {status.value: sum(line.status == status for line in lines) for status in Status}
    context = {
        "batch": batch,
        "lines": lines,
        "counts": counts,
        "to_ship": counts["ready"] + counts["shipped"] + counts["refused"],
    }
    return viewer.page(request, "people/shipment.html", context, section="orders")


def _demand_permission(viewer: Viewer) -> None:
    if not viewer.may(PERMISSION):
        raise PermissionDenied(PERMISSION)


def _in_order(orders: Iterable[Order]) -> list[Order]:
    return sorted(orders, key=lambda order: (order.created_at, order.id))


def _written_name(order: Order) -> str:
    """Return what an order is called in a line, in which commas part the cells."""
    name = name_of(order, order.checkout)
    return order.id if set(name) & set(',;\t"\n') else name


@transaction.atomic
def _write_batch(written: list[WrittenLine], viewer: Viewer) -> ShipmentBatch:
    """Keep the lines with what each will do, under a new intent."""
    merchants = [viewer.merchant.id] if viewer.merchant else None
    orders = orders_by_name({line.order for line in written}, merchants=merchants)
    states = states_of_orders(order for found in orders.values() for order in found)
    batch = ShipmentBatch.objects.create(id=uuid.uuid4(), actor=viewer.actor)
    numbers: dict[str, int] = {}
    lines = []
    for number, line in enumerate(written, start=1):
        found = orders.get(line.order, [])
        order = found[0] if len(found) == 1 else None
        problem = _problem(line, found, states)
        if order and not problem and numbers.setdefault(order.id, number) != number:
            problem = f"Line {numbers[order.id]} has this order already."
        lines.append(
            ShipmentLine(
                batch=batch,
                number=number,
                text=line.text,
                order=order,
                carrier=line.carrier[:LONGEST_CARRIER],
                tracking_number=line.tracking_number[:LONGEST_TRACKING_NUMBER],
                status=Status.LEFT_OUT if problem else Status.READY,
                detail=problem,
            )
        )
    ShipmentLine.objects.bulk_create(lines)
    return batch


def _problem(line: WrittenLine, found: list[Order], states: dict[str, PurchaseState]) -> str:
    """Return why a line ships nothing, or nothing."""
    if not found:
        return "There is no such order."
    if len(found) > 1:
        return "Several orders have this name. Write the id."
    if len(line.carrier) > LONGEST_CARRIER or len(line.tracking_number) > LONGEST_TRACKING_NUMBER:
        return "The tracking number or the carrier is too long."
    state = states[found[0].id]
    if state.code in (Sign.SHIPPED, Sign.PARTIALLY_REFUNDED):
        return "It is shipped already."
    return "" if state.code == Sign.TO_SHIP else f"{state.word}. {state.advice}".strip()


def _refuse_changed(batch: ShipmentBatch) -> None:
    """Refuse the lines whose orders would be left out by now: the page may be hours old.

    What was shipped and not marked is not among them. After a restore lines wait.
    """
    lines = batch.lines.filter(status=Status.READY, order__status__in=Order.UNSHIPPED)
    orders = {line.order_id: line.order for line in lines.select_related("order") if line.order}
    for order_id, state in states_of_orders(orders.values()).items():
        if state.code not in (Sign.TO_SHIP, Sign.RESTORING):
            detail = f"{state.word}. {state.advice}".strip()
            lines.filter(order=order_id).update(status=Status.REFUSED, detail=detail)


def _claim_of(line: ShipmentLine, viewer: Viewer, request: HttpRequest) -> Claim:
    """Return the claim of a line: its intent follows from the batch, so that it stays the same."""
    order = line.order
    assert order is not None, "lines without an order are left out"
    return claim_of(
        request,
        viewer,
        merchant_id=order.merchant_id,
        route="ship_order",
        subject=order.id,
        intent=sha256(f"{line.batch_id.hex}:{order.id}".encode()).hexdigest()[:32],
        body={"carrier": line.carrier, "tracking_number": line.tracking_number},
    )

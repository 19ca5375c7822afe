"""An order's printable packing slip and receipt, and the order page's links to its documents."""

from __future__ import annotations

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.template.loader import render_to_string
from django.views.decorators.http import require_safe

from orders.core.messages.dashboards import dashboard_name
from orders.mails.write import buyer_language
from orders.models import ExternalMovement, Order
from orders.printing.packing_slip import packing_slip_context
from orders.printing.receipt import receipt_context
from orders.purchases.purchase_facts import states_of_orders
from orders.search.named_orders import ORDER_ID
from orders.ui.viewer import Viewer


@require_safe
def packing_slip(request: HttpRequest, viewer: Viewer, order_id: str) -> HttpResponse:
    order = viewer.order(order_id)
    with buyer_language(order):
        context = packing_slip_context(order, parcel=request.GET.get("parcel", ""))
    context["back"] = viewer.url("purchase", purchase_id=order.id)
    context["state"] = states_of_orders([order], zone=viewer.clock.zone)[order.id]
    return viewer.page(request, "documents/packing_slip.html", context)


@require_safe
def packing_slips(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show the selected orders' slips, oldest first. Each prints on its own page."""
    selected = viewer.orders().filter(
        id__in=list(filter(ORDER_ID.fullmatch, request.GET.getlist("order")))
    )
    orders = list(selected.select_related("merchant", "checkout").order_by("created_at", "id"))
    back = f"{viewer.url('purchases')}?queue=to_ship"
    if not orders:
        messages.warning(request, "Select the orders whose packing slips you want to print.")
        return redirect(back)
    states = states_of_orders(orders, zone=viewer.clock.zone)
    sheets = []
    for order in orders:
        with buyer_language(order):
            slip = packing_slip_context(order)
        slip |= {"state": states[order.id], "viewer": viewer, "layout": "documents/sheet.html"}
        sheets.append(render_to_string("documents/packing_slip.html", slip))
    context = {"title": "Packing slips", "sheets": sheets, "back": back}
    return viewer.page(request, "documents/page.html", context)


@require_safe
def print_receipt(request: HttpRequest, viewer: Viewer, order_id: str) -> HttpResponse:
    order = viewer.order(order_id)
    with buyer_language(order):
        context = receipt_context(order)
    context["back"] = viewer.url("purchase", purchase_id=order.id)
    return viewer.page(request, "documents/receipt.html", context)


def dispute_dashboard(order: Order) -> str:
    """Return where the merchant must respond to the order's dispute; empty if none awaits that."""
    disputes = order.external_movements.filter(
        kind=ExternalMovement.Kind.DISPUTE,
        status__in=[ExternalMovement.Status.OPEN, ExternalMovement.Status.INQUIRY],
        is_under_review=False,
    )
    return dashboard_name(order.payment_handler) if disputes.exists() else ""

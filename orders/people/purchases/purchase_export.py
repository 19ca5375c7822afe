"""The orders of a list of purchases as a file."""

from __future__ import annotations

from dataclasses import replace

from django.core.exceptions import PermissionDenied
from django.db.models import Q
from django.http import HttpRequest, HttpResponseBase, HttpResponseNotAllowed
from django.utils import timezone

from orders.models import Order
from orders.people.exports import send_file
from orders.people.purchases.purchase_filters import PurchaseFilterForm
from orders.people.viewer import Viewer
from orders.purchases.purchase_lists import orders_that_meet
from orders.reports.exports import Spelling, order_rows, short_order_rows
from orders.search.order_lists import NEWEST_FIRST, shown_with_payment, shown_with_status


def export(request: HttpRequest, viewer: Viewer) -> HttpResponseBase:
    """Send all orders that meet the filters of the address as CSV, as they are read.

    On merchants' pages, GET sends the shorter file of version 0.1.0.
    """
    methods = ["POST"] if viewer.is_staff else ["GET", "HEAD", "POST"]
    if request.method not in methods:
        return HttpResponseNotAllowed(methods)
    if not viewer.may("orders.export_lists"):
        raise PermissionDenied("orders.export_lists")
    form = PurchaseFilterForm(request.GET, viewer=viewer)
    if not form.is_valid():
        context = {"form": form}
        return viewer.page(request, "people/purchases.html", context, section="orders", status=400)
    filters, to_lines = form.purchase_filters(), order_rows
    if request.method != "POST":
        filters, to_lines = replace(filters, orders=_stored_statuses(form)), short_order_rows
    rows = orders_that_meet(filters).order_by(*NEWEST_FIRST)
    merchant_id = form.shop.id if form.shop else ""
    spelling = Spelling(zone=viewer.clock.zone)
    today = timezone.now().astimezone(spelling.zone)
    return send_file(
        request,
        to_lines(rows, spelling=spelling),
        actor=viewer.actor,
        name="orders",
        label="-".join(filter(None, ["orders", merchant_id, f"{today:%Y-%m-%d}"])),
        merchant_id=merchant_id,
        filters=form.given,
        spelling=spelling,
    )


def _stored_statuses(form: PurchaseFilterForm) -> Q:
    """Match `status` and `payment` against the file's columns. The list omits disputed orders."""
    status, payment = form.cleaned_data["status"], form.cleaned_data["payment"]
    by_status = Q(status=status) if status in Order.Status.values else shown_with_status(status)
    if payment in Order.Payment.values:
        return by_status & Q(payment_status=payment)
    return by_status & shown_with_payment(payment)

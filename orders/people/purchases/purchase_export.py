"""The orders of a list of purchases as a file."""

from __future__ import annotations

from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponseBase
from django.utils import timezone
from django.views.decorators.http import require_POST

from orders.people.exports import send_file
from orders.people.purchases.purchase_filters import PurchaseFilterForm
from orders.people.viewer import Viewer
from orders.purchases.purchase_lists import orders_that_meet
from orders.reports.exports import Spelling, order_rows
from orders.search.order_lists import NEWEST_FIRST


@require_POST
def export(request: HttpRequest, viewer: Viewer) -> HttpResponseBase:
    """Send all orders that meet the filters of the address as CSV, as they are read."""
    if not viewer.may("orders.export_lists"):
        raise PermissionDenied("orders.export_lists")
    form = PurchaseFilterForm(request.GET, viewer=viewer)
    if not form.is_valid():
        context = {"form": form}
        return viewer.page(request, "people/purchases.html", context, section="orders", status=400)
    rows = orders_that_meet(form.purchase_filters()).order_by(*NEWEST_FIRST)
    merchant_id = form.shop.id if form.shop else ""
    spelling = Spelling(zone=viewer.clock.zone)
    today = timezone.now().astimezone(spelling.zone)
    return send_file(
        request,
        order_rows(rows, spelling=spelling),
        actor=viewer.actor,
        name="orders",
        label="-".join(filter(None, ["orders", merchant_id, f"{today:%Y-%m-%d}"])),
        merchant_id=merchant_id,
        filters=form.given,
        spelling=spelling,
    )

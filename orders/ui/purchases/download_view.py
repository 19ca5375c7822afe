"""The list of purchases as a CSV file."""

from __future__ import annotations

from dataclasses import replace
from itertools import chain

from django.db.models import Q
from django.http import HttpRequest, HttpResponseBase, HttpResponseNotAllowed
from django.utils import timezone

from orders.base.inline import page_query_plan
from orders.models import Order
from orders.purchases.purchase_lists import orders_matching, purchase_queries
from orders.reports.csv_columns import ORDER_COLUMNS, SHORT_ORDER_COLUMNS
from orders.reports.exports import CsvFormat, purchase_rows
from orders.search.order_lists import shown_with_payment, shown_with_status
from orders.search.unindexed import is_index_behind
from orders.ui.exports import INCOMPLETE_SEARCH, send_file
from orders.ui.purchases.purchase_filters import PurchaseFilterForm
from orders.ui.viewer import Viewer

FIRST_RELEASE_FILTERS = {"q", "status", "payment", "since", "until", "least", "most"}


def export(request: HttpRequest, viewer: Viewer) -> HttpResponseBase:
    """Stream the purchases that the list shows for the same query string, newest first.

    Posted `order` ids limit it to those.

    On merchants' pages, GET sends the shorter file of version 0.1.0. With no filter newer than
    that version, it has only orders, as it had then.
    """
    methods = ["POST"] if viewer.is_staff else ["GET", "HEAD", "POST"]
    if request.method not in methods:
        return HttpResponseNotAllowed(methods)
    viewer.require("orders.export_lists")
    form = PurchaseFilterForm(request.GET, viewer=viewer)
    if not form.is_valid():
        context = {"form": form}
        return viewer.page(request, "people/purchases.html", context, section="orders", status=400)
    filters, is_short = form.purchase_filters(), request.method != "POST"
    if is_short:
        # This file cannot mark test orders, so a search does not add them.
        statuses = _stored_statuses(form) & form.status_condition()
        filters = replace(filters, orders=statuses, mode=form.cleaned_data["mode"])
    has_only_orders = is_short and form.query_params.keys() <= FIRST_RELEASE_FILTERS
    # Check first: the indexer may catch up while the rows are read.
    is_incomplete = bool(filters.text) and is_index_behind(filters.merchants)
    with page_query_plan():
        queries = [orders_matching(filters)] if has_only_orders else purchase_queries(filters)
    audited = dict(form.query_params)
    if ticked := request.POST.getlist("order"):
        ids = [pk for pk in ticked if pk.isalnum()]
        queries = [rows.filter(id__in=ids) for rows in queries if rows.model is Order]
        audited["orders"] = ",".join(ids)
    merchant_id = form.shop.id if form.shop else ""
    csv_format = CsvFormat(zone=form.time_zone)
    today = timezone.now().astimezone(csv_format.zone)
    lines = purchase_rows(queries, SHORT_ORDER_COLUMNS if is_short else ORDER_COLUMNS, csv_format)
    if is_incomplete and not is_short:  # programs read the short file, and expect only orders
        lines = chain(lines, [[INCOMPLETE_SEARCH]])
    return send_file(
        request,
        lines,
        actor=viewer.actor,
        name="orders",
        label="-".join(filter(None, ["orders", merchant_id, f"{today:%Y-%m-%d}"])),
        merchant_id=merchant_id,
        filters=audited,
        csv_format=csv_format,
        is_search_incomplete=is_incomplete,
    )


def _stored_statuses(form: PurchaseFilterForm) -> Q:
    """Match `status` and `payment` against the file's columns. The list omits disputed orders."""
    status, payment = form.cleaned_data["status"], form.cleaned_data["payment"]
    by_status = Q(status=status) if status in Order.Status.values else shown_with_status(status)
    if payment in Order.Payment.values:
        return by_status & Q(payment_status=payment)
    return by_status & shown_with_payment(payment)

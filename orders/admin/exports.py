"""Export a back office list as CSV, with the filters in its URL."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import chain
from typing import Any

from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_POST

from orders.admin.lists import ReadOnlyModelAdmin
from orders.admin.staff import viewer_of
from orders.core.mode_filters import MODES
from orders.models import Merchant, Operation
from orders.reports.exports import PLAIN
from orders.reports.provider_operations import provider_operations
from orders.ui.exports import INCOMPLETE_SEARCH, send_file

Rows = Callable[..., Iterator[list[str]]]


def export_view(
    admin: ReadOnlyModelAdmin, rows: Rows, *, name: str
) -> Callable[[HttpRequest], Any]:
    """Return the view that exports a list. It requires POST because it writes an audit entry.

    The query string holds the list's filters. Invalid filters redirect to the list.
    """

    @require_POST
    def export(request: HttpRequest) -> HttpResponseBase:
        if not request.user.has_perm("orders.export_lists") or not admin.has_view_permission(
            request
        ):
            raise PermissionDenied("orders.export_lists")
        form = admin.filters(request.GET)
        if not form.is_valid():
            return HttpResponseRedirect(reverse(f"admin:{admin.list_name}"))
        is_incomplete = form.is_search_incomplete()  # first: the indexer may catch up meanwhile
        _, queryset = admin.filtered_queryset(request)
        extra = (
            {"external": _made_at_provider(form.query_params)}
            if queryset.model is Operation
            else {}
        )
        return send_file(
            request,
            chain(rows(queryset, **extra), [[INCOMPLETE_SEARCH]] if is_incomplete else []),
            actor=viewer_of(request).actor,
            name=name,
            label=f"{name}-{timezone.now():%Y%m%d-%H%M%S}",
            merchant_id=_existing_merchant_id(form.query_params.get("merchant", "")),
            filters=form.query_params,
            csv_format=PLAIN,
            is_search_incomplete=is_incomplete,
        )

    return export


def _made_at_provider(filters: dict[str, str]) -> Iterator[Operation]:
    """Yield matching external operations, or none if a filter does not apply to them."""
    if filters.keys() - {"merchant", "type", "status", "mode"}:
        return
    conditions = {"merchant": filters["merchant"]} if "merchant" in filters else {}
    for operation in provider_operations(MODES[filters.get("mode", "all")], **conditions):
        kind, status = operation.type, operation.status
        if (filters.get("type", kind), filters.get("status", status)) == (kind, status):
            yield operation


def _existing_merchant_id(merchant_id: str) -> str:
    """Return the id if the merchant exists, otherwise ""."""
    return merchant_id if Merchant.objects.filter(id=merchant_id).exists() else ""

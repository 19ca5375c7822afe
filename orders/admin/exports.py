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

from orders.admin.lists import Looking
from orders.admin.staff import viewer_of
from orders.core.mode_filters import MODES
from orders.models import Merchant, Operation
from orders.reports.exports import PLAIN
from orders.reports.provider_operations import provider_operations
from orders.ui.exports import INCOMPLETE_SEARCH, send_file

Rows = Callable[..., Iterator[list[str]]]


def export_of(admin: Looking, rows: Rows, *, name: str) -> Callable[[HttpRequest], Any]:
    """Return the view that sends a list, narrowed as its address says; POST, as it leaves a line.

    The address carries the list's own filters, and a list that they cannot narrow is not sent.
    """

    @require_POST
    def export(request: HttpRequest) -> HttpResponseBase:
        """Note who takes what away, and send it."""
        if not request.user.has_perm("orders.export_lists") or not admin.has_view_permission(
            request
        ):
            raise PermissionDenied("orders.export_lists")
        form = admin.filters(request.GET)
        if not form.is_valid():
            return HttpResponseRedirect(reverse(f"admin:{admin.list_name}"))
        is_incomplete = form.is_search_incomplete()  # first: the indexer may catch up meanwhile
        _, found = admin.narrowed(request)
        extra = {"external": _made_at_provider(form.given)} if found.model is Operation else {}
        return send_file(
            request,
            chain(rows(found, **extra), [[INCOMPLETE_SEARCH]] if is_incomplete else []),
            actor=viewer_of(request).actor,
            name=name,
            label=f"{name}-{timezone.now():%Y%m%d-%H%M%S}",
            merchant_id=_known(form.given.get("merchant", "")),
            filters=form.given,
            spelling=PLAIN,
            is_search_incomplete=is_incomplete,
        )

    return export


def _made_at_provider(filters: dict[str, str]) -> Iterator[Operation]:
    """Yield the provider's own operations that match. Other filters select only Sarvex's."""
    if filters.keys() - {"merchant", "type", "status", "mode"}:
        return
    conditions = {"merchant": filters["merchant"]} if "merchant" in filters else {}
    for operation in provider_operations(MODES[filters.get("mode", "all")], **conditions):
        kind, status = operation.type, operation.status
        if (filters.get("type", kind), filters.get("status", status)) == (kind, status):
            yield operation


def _known(merchant_id: str) -> str:
    """Return the merchant that a list is narrowed to, or "" where it names none that there is."""
    return merchant_id if Merchant.objects.filter(id=merchant_id).exists() else ""

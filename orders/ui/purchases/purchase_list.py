"""The paginated purchase list, with work queues as tabs and filters in the URL."""

from __future__ import annotations

from typing import Any

from django.core.exceptions import BadRequest
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.base.inline import page_query_plan
from orders.core.mode_filters import IS_TEST
from orders.core.paging import decoded, encoded, translate_cursor_errors
from orders.errors import Invalid
from orders.models import SavedView
from orders.purchases.purchase_lists import (
    OLDEST_FIRST,
    ListedPurchase,
    PurchaseFilters,
    purchases_page,
)
from orders.search.order_lists import NEWEST_FIRST, Count
from orders.search.unindexed import is_index_behind
from orders.ui.purchases.purchase_filters import PurchaseFilterForm
from orders.ui.purchases.purchase_rows import purchase_rows
from orders.ui.purchases.purchase_tabs import tabs_of
from orders.ui.purchases.restore_page import restored_merchants
from orders.ui.viewer import Viewer

PAGE_SIZE = 50


@require_safe
def purchases(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show one page of the purchases that meet the filters."""
    form = PurchaseFilterForm(request.GET, viewer=viewer)
    context: dict[str, Any] = {
        "form": form,
        "views": SavedView.objects.filter(owner=viewer.actor).order_by("name"),
        "restored": restored_merchants(viewer),
        "may_ship": viewer.has_permission("orders.ship_order"),
        "may_export": viewer.has_permission("orders.export_lists"),
    }
    if not form.is_valid():
        return viewer.page(request, "people/purchases.html", context, section="orders")
    filters = form.purchase_filters()
    context["is_index_behind"] = bool(filters.text) and is_index_behind(filters.merchants)
    with page_query_plan():
        page, links, count = _paginate(filters, request)
        rows = purchase_rows(page, viewer)
        tabs = tabs_of(filters, merchant=form.query_params.get("merchant", ""))
        hides_tests = _hides_tests(form, filters)
    context |= {
        "tabs": tabs,
        "count": count,
        "rows": rows,
        "can_tick": context["may_ship"] and any(row.order_id for row in rows),
        "links": {name: form.query_with(**{name: cursor}) for name, cursor in links.items()},
        "is_first": not (request.GET.get("after") or request.GET.get("before")),
        "queue": filters.queue,
        "chips": form.chips,
        "test_query": form.query_with(mode="test") if hides_tests else "",
    }
    return viewer.page(request, "people/purchases.html", context, section="orders")


def _hides_tests(form: PurchaseFilterForm, filters: PurchaseFilters) -> bool:
    if form.shop is None or not form.shop.is_live or filters.mode or filters.queue:
        return False
    return form.shop.orders.filter(IS_TEST).exists()


def _paginate(
    filters: PurchaseFilters, request: HttpRequest
) -> tuple[list[ListedPurchase], dict[str, str], Count]:
    """Return the requested page, the cursors of the adjacent pages, and the list's count.

    Raises:
        BadRequest: the cursor is invalid.
    """
    after, before = request.GET.get("after", ""), request.GET.get("before", "")
    # Work queues are listed oldest first.
    order, reverse = NEWEST_FIRST, OLDEST_FIRST
    if filters.queue:
        order, reverse = reverse, order
    try:
        with translate_cursor_errors():
            cursor = before or after
            position = decoded(cursor).decode().split(" ") if cursor else []
        page = purchases_page(
            filters, order=reverse if before else order, size=PAGE_SIZE, after=position
        )
    except Invalid as error:
        raise BadRequest("not a cursor of this list") from error
    positions = {"before": page.begin, "after": page.end}
    if before:
        positions = {"before": page.end, "after": page.begin}
    if not cursor:
        positions["before"] = []
    links = {
        name: encoded(" ".join(position).encode())
        for name, position in positions.items()
        if position
    }
    return page.purchases[::-1] if before else page.purchases, links, page.count

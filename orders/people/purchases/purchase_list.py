"""The list of purchases: work queues as tabs, filters in the address, fifty a page."""

from __future__ import annotations

from typing import Any

from django.core.exceptions import BadRequest
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.base.inline import planned_for_a_page
from orders.core.paging import decoded, encoded, own_cursors_only
from orders.errors import Invalid
from orders.models import SavedView
from orders.people.purchases.purchase_filters import PurchaseFilterForm
from orders.people.purchases.purchase_rows import purchase_rows
from orders.people.purchases.purchase_tabs import tabs_of
from orders.people.viewer import Viewer
from orders.purchases.purchase_lists import (
    OLDEST_FIRST,
    ListedPurchase,
    merged_count,
    merged_page,
    purchase_queries,
)
from orders.search.order_lists import NEWEST_FIRST

AT_ONCE = 50
# Nobody reads further: counting stops here, so that it costs the same with a million purchases.
COUNTED = 200


@require_safe
def purchases(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show one page of the purchases that meet the filters."""
    form = PurchaseFilterForm(request.GET, viewer=viewer)
    context: dict[str, Any] = {
        "form": form,
        "views": SavedView.objects.filter(owner=viewer.actor).order_by("name"),
        "may_ship": viewer.may("orders.ship_order"),
        "may_export": viewer.may("orders.export_lists"),
    }
    if not form.is_valid():
        return viewer.page(request, "people/purchases.html", context, section="orders")
    filters = form.purchase_filters()
    with planned_for_a_page():
        queries = purchase_queries(filters)
        shown, links = _page_beside(queries, request, is_queue=filters.queue is not None)
        rows = purchase_rows(shown, viewer)
        context |= {
            "tabs": tabs_of(filters, merchant=form.given.get("merchant", "")),
            "count": merged_count(queries, at_most=COUNTED),
        }
    context |= {
        "rows": rows,
        "can_tick": context["may_ship"] and any(row.order_id for row in rows),
        "links": {name: form.query_with(**{name: cursor}) for name, cursor in links.items()},
        "is_first": not (request.GET.get("after") or request.GET.get("before")),
        "queue": filters.queue,
        "chips": form.chips,
    }
    return viewer.page(request, "people/purchases.html", context, section="orders")


def _page_beside(
    queries: list[QuerySet[Any]], request: HttpRequest, *, is_queue: bool
) -> tuple[list[ListedPurchase], dict[str, str]]:
    """Return the first page, or the one beside a cursor, and the cursors of the pages beside it.

    Raises:
        BadRequest: the cursor is not one of ours.
    """
    after, before = request.GET.get("after", ""), request.GET.get("before", "")
    # What waits is worked through from its oldest on.
    order, reverse = NEWEST_FIRST, OLDEST_FIRST
    if is_queue:
        order, reverse = reverse, order
    try:
        with own_cursors_only():
            cursor = before or after
            place = decoded(cursor).decode().split(" ") if cursor else []
        page = merged_page(queries, order=reverse if before else order, size=AT_ONCE, after=place)
    except Invalid as error:
        raise BadRequest("not a cursor of this list") from error
    places = {"before": page.begin, "after": page.end}
    if before:
        places = {"before": page.end, "after": page.begin}
    if not cursor:
        places["before"] = []
    links = {name: encoded(" ".join(place).encode()) for name, place in places.items() if place}
    return page.purchases[::-1] if before else page.purchases, links

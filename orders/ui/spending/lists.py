"""Tenant filtering, keyset pagination and the tabs of the spending pages."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from django.core.exceptions import BadRequest
from django.db.models import Model, QuerySet
from django.http import HttpRequest, HttpResponse
from django.utils.http import urlencode

from orders.core.paging import page_of
from orders.errors import Invalid, first_or_404
from orders.models import Beneficiary, Card, ConfirmationIntent, Payout
from orders.ui.forms.available_actions import ActionLink
from orders.ui.spending.actions import INCREASE_PERMISSION
from orders.ui.tabs import empty_tabs
from orders.ui.viewer import Viewer

PAGE_SIZE = 25
TABS = {
    "mandates": "Mandates",
    "cards": "Cards",
    "beneficiaries": "Beneficiaries",
    "payouts": "Supplier payouts",
    "approvals": "Approvals",
}
OPTIONAL_TABS: dict[str, type[Model]] = {
    "cards": Card,
    "beneficiaries": Beneficiary,
    "payouts": Payout,
    "approvals": ConfirmationIntent,
}
# An empty tab stays under "More" for users who can create its first row.
CREATABLE = {"cards", "beneficiaries"}


@dataclass(frozen=True)
class Page[Row: Model]:
    """One page of a list, with the URLs of its first and next pages where they exist."""

    rows: list[Row]
    newest: str
    older: str


def visible[Row: Model](viewer: Viewer, rows: QuerySet[Row]) -> QuerySet[Row]:
    """Return the rows of the viewer's merchant, or all rows for staff."""
    return rows if viewer.merchant is None else rows.filter(merchant=viewer.merchant)


def find[Row: Model](viewer: Viewer, rows: QuerySet[Row], object_id: str) -> Row:
    """Return one visible row. Raises `NotFound`."""
    rows = visible(viewer, rows).select_related("merchant").filter(pk=object_id)
    return first_or_404(rows, f"No such {rows.model._meta.verbose_name}.")


def paginate[Row: Model](
    request: HttpRequest, rows: QuerySet[Row], *, order: str = "-id", parameter: str = "older"
) -> Page[Row]:
    """Return the page after the query's cursor. Raises `BadRequest` for an invalid cursor."""
    cursor = request.GET.get(parameter, "")
    try:
        shown, end = page_of(rows, order=(order,), size=PAGE_SIZE, after=[cursor] if cursor else [])
    except Invalid as error:
        raise BadRequest("not a page of this list") from error
    query = {name: value for name, value in request.GET.dict().items() if name != parameter}
    return Page(
        rows=shown,
        newest=f"?{urlencode(query)}" if cursor else "",
        older=f"?{urlencode(query | {parameter: end[0]})}" if end else "",
    )


def list_page[Row: Model](request: HttpRequest, viewer: Viewer, rows: QuerySet[Row]) -> Page[Row]:
    """Return a page of the visible rows, filtered by the optional `merchant` parameter."""
    rows = visible(viewer, rows)
    if merchant_id := request.GET.get("merchant", ""):
        if "\0" in merchant_id:
            raise BadRequest("not a merchant id")
        rows = rows.filter(merchant=merchant_id)
    return paginate(request, rows)


def render_list(
    request: HttpRequest, viewer: Viewer, name: str, links: list[ActionLink], **context: Any
) -> HttpResponse:
    """Render the list with this URL name below the tabs."""
    merchant_id = request.GET.get("merchant", "")
    query = f"?{urlencode({'merchant': merchant_id})}" if merchant_id else ""
    hidden = empty_tabs(viewer.merchant, OPTIONAL_TABS, current=name)
    context |= {
        "tabs": TABS,
        "tab": name,
        "tab_query": query,
        "hidden_tabs": hidden,
        "more_tabs": hidden & CREATABLE if viewer.has_permission(INCREASE_PERMISSION) else (),
        "title": TABS[name],
        "only_merchant": merchant_id,
    }
    return render(request, viewer, name, action_links=links, **context)


def render(request: HttpRequest, viewer: Viewer, template: str, **context: Any) -> HttpResponse:
    """Render a spending page in the viewer's UI."""
    return viewer.page(request, f"people/spending/{template}.html", context, section="spending")

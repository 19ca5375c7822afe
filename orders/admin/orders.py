"""Legacy order URLs, which redirect to the shared purchase pages."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from typing import Any

from django import forms
from django.core.exceptions import PermissionDenied
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse, HttpResponseNotAllowed, HttpResponseRedirect
from django.shortcuts import redirect
from django.urls import URLPattern, path, reverse

from orders.admin.evidence import evidence_view
from orders.admin.formatting import day_before, midnight
from orders.admin.lists import BasePurchaseAdmin, Filters, choice_field, day_field, merchant_field
from orders.core.mode_filters import MODES
from orders.models import Order
from orders.search.order_lists import filtered_orders
from orders.search.unindexed import is_index_behind
from orders.ui.forms.available_actions import ORDER_ACTIONS

RENAMED_FILTERS = {"payment_status": "payment", "created_after": "since", "text": "q"}


class OrderFilters(Filters):
    """The filters of `POST /admin/export/orders/`. Days are in UTC."""

    merchant = merchant_field()
    status = choice_field("Status", list(Order.Status.values))
    payment_status = choice_field("Payment", list(Order.Payment.values))
    mode = choice_field("Mode", ["live", "test", "all"])
    created_after = day_field("From")
    created_before = day_field("Before")
    text = forms.CharField(required=False, max_length=460)

    def filter_queryset(self, rows: QuerySet[Order]) -> QuerySet[Order]:
        values = self.cleaned_data
        if values["merchant"]:
            rows = rows.filter(merchant_id=values["merchant"])
        return filtered_orders(
            rows.filter(MODES[values["mode"]]),
            merchant_id=values["merchant"] or None,
            status=values["status"],
            payment_status=values["payment_status"],
            created_after=day_before(values["created_after"]),
            created_before=midnight(values["created_before"]),
            text=values["text"],
        )

    def is_search_incomplete(self) -> bool:
        return bool(self.cleaned_data["text"]) and is_index_behind(self.merchant_ids)

    def purchase_query(self) -> dict[str, str]:
        """Return the same filters under the names that the list of purchases uses."""
        query = {RENAMED_FILTERS.get(name, name): text for name, text in self.data.items()}
        if text := query.pop("created_before", ""):
            day = None if self.has_error("created_before") else self.cleaned_data["created_before"]
            query["until"] = f"{day - timedelta(days=1)}" if day else text
        return query


class OrderAdmin(BasePurchaseAdmin):
    """Orders, which are shown in the shared purchase list."""

    filters = OrderFilters
    related_fields = ("merchant",)

    def changelist_view(
        self, request: HttpRequest, extra_context: dict[str, Any] | None = None
    ) -> HttpResponse:
        """Redirect to the purchase list with the same filters."""
        if not self.has_view_permission(request):
            raise PermissionDenied("orders.view_order")
        if request.method not in {"GET", "HEAD"}:
            return HttpResponseNotAllowed(["GET", "HEAD"])
        query = OrderFilters(request.GET).purchase_query()
        return redirect(reverse("admin:purchases", query=query))

    def action_urls(self, name: str) -> list[URLPattern]:
        """Return the evidence route and the legacy action routes."""
        view = self.admin_site.admin_view
        return [
            *(
                path(f"<str:object_id>/{action.slug}/", view(_redirect_to_action(action.slug)))
                for action in ORDER_ACTIONS
            ),
            path("<str:object_id>/evidence/", view(evidence_view(self)), name=f"{name}_evidence"),
        ]


def _redirect_to_action(url_name: str) -> Callable[..., HttpResponse]:
    """Return a view that redirects an action's legacy URL to its current one."""

    def view(request: HttpRequest, object_id: str) -> HttpResponse:
        url = reverse(f"admin:{url_name}", kwargs={"order_id": object_id})
        query = request.GET.urlencode()
        return HttpResponseRedirect(f"{url}?{query}" if query else url, preserve_request=True)

    return view

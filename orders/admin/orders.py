"""The staff's downloads of orders. The orders themselves are on the shared purchase pages."""

from __future__ import annotations

from django import forms
from django.db.models import QuerySet
from django.urls import URLPattern, path

from orders.admin.evidence import evidence_view
from orders.admin.formatting import day_before, midnight
from orders.admin.lists import Filters, ReadOnlyModelAdmin, choice_field, day_field, merchant_field
from orders.core.mode_filters import MODES
from orders.models import Order
from orders.search.order_lists import filtered_orders
from orders.search.unindexed import is_index_behind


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


class OrderAdmin(ReadOnlyModelAdmin):
    """Orders, which are shown in the shared purchase list."""

    filters = OrderFilters
    related_fields = ("merchant",)
    list_name = "purchases"

    def get_urls(self) -> list[URLPattern]:
        view = self.admin_site.admin_view(evidence_view(self))
        return [path("<str:object_id>/evidence/", view, name="orders_order_evidence")]

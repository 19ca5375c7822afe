"""The list of checkouts."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q, QuerySet
from django.http import HttpRequest
from django.utils import timezone

from orders.admin.formatting import mark_test, money, state_badge, utc_time
from orders.admin.lists import BasePurchaseAdmin, Column, Filters, choice_field, merchant_field
from orders.models import CheckoutSession
from orders.purchases.purchase_conditions import IS_TEST_CHECKOUT
from orders.search.lookups import find_by_id


class CheckoutFilters(Filters):
    merchant = merchant_field()
    status = choice_field("Status", list(CheckoutSession.Status.values))
    text = forms.CharField(label="ID or request ID", required=False, max_length=128)

    def condition(self, name: str, value: Any) -> Q:
        if name == "text":
            matches = find_by_id(value, merchants=self.merchant_ids)
            return Q(id__in=[checkout.id for checkout in matches.checkouts])
        return super().condition(name, value)


class CheckoutSessionAdmin(BasePurchaseAdmin):
    columns = ("id", "created", "merchant", "buyer_email", "total", "status_display")
    filters = CheckoutFilters
    verbose_names = ("checkout", "checkouts")
    related_fields = ("merchant",)
    unlisted_fields = ("line_items", "pricing", "search")

    column = Column[CheckoutSession]
    created = column("Created", lambda row: utc_time(row.created_at))
    buyer_email = column(
        "Buyer", lambda row: str(row.buyer.get("email") or row.buyer.get("name") or "")
    )
    total = column("Total", lambda row: money(row.amount_total, row.currency))
    status_display = Column[Any](
        "Status",
        lambda row: mark_test(state_badge(row.status_at(timezone.now())), is_test=row.is_test),
    )

    def get_queryset(self, request: HttpRequest) -> QuerySet[Any]:
        return super().get_queryset(request).annotate(is_test=IS_TEST_CHECKOUT)

"""The list of checkouts."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q, QuerySet
from django.http import HttpRequest
from django.utils import timezone

from orders.admin.formatting import mark_test, moment, money, state
from orders.admin.lists import Column, Filters, PurchaseList, merchant_field, one_of
from orders.models import CheckoutSession
from orders.purchases.purchase_conditions import IS_TEST_CHECKOUT
from orders.search.lookups import named_by


class CheckoutFilters(Filters):
    merchant = merchant_field()
    status = one_of("Status", list(CheckoutSession.Status.values))
    text = forms.CharField(label="ID or request ID", required=False, max_length=128)

    def condition(self, name: str, value: Any) -> Q:
        if name == "text":
            matches = named_by(value, merchants=self.merchant_ids)
            return Q(id__in=[checkout.id for checkout in matches.checkouts])
        return super().condition(name, value)


class Checkouts(PurchaseList):
    columns = ("id", "created", "merchant", "buyer_email", "total", "status_word")
    filters = CheckoutFilters
    called = ("checkout", "checkouts")
    joined = ("merchant",)

    column = Column[CheckoutSession]
    created = column("Created", lambda row: moment(row.created_at))
    buyer_email = column(
        "Buyer", lambda row: str(row.buyer.get("email") or row.buyer.get("name") or "")
    )
    total = column("Total", lambda row: money(row.amount_total, row.currency))
    status_word = Column[Any](
        "Status", lambda row: mark_test(state(row.status_at(timezone.now())), is_test=row.is_test)
    )

    def get_queryset(self, request: HttpRequest) -> QuerySet[Any]:
        return super().get_queryset(request).annotate(is_test=IS_TEST_CHECKOUT)

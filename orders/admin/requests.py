"""The list of pending and decided refund requests."""

from __future__ import annotations

from typing import Any

from django.db.models import Q
from django.http import HttpRequest
from django.urls import reverse
from django.utils.safestring import SafeString

from orders.admin.actions import ListWithActions
from orders.admin.formatting import buyer_of, moment, money, narrowed, order_number, state
from orders.admin.lists import Column, Filters, merchant_field, one_of
from orders.admin.request_actions import REQUEST_ACTIONS
from orders.admin.staff import viewer_of
from orders.models import RefundRequest

# Approved, but the refund was never sent to the provider.
NOT_SENT = "approved_and_not_sent"


class RequestFilters(Filters):
    merchant = merchant_field()
    status = one_of("Status", [*RefundRequest.Status.values, NOT_SENT])

    def condition(self, name: str, value: Any) -> Q:
        if (name, value) == ("status", NOT_SENT):
            return Q(id__in=RefundRequest.to_send_again().values("id"))
        return super().condition(name, value)


def _refund_link(request: RefundRequest) -> SafeString | str:
    """Return a link to the refund that was sent for an approved request."""
    if request.status != RefundRequest.Status.APPROVED:
        return ""
    list_url = reverse("admin:orders_operation_changelist")
    return narrowed(list_url, "text", request.idempotency_key, text="its refund")


class RefundRequests(ListWithActions):
    columns = (
        "id",
        "asked_on",
        "merchant",
        "order_link",
        "buyer",
        "amount_text",
        "who",
        "status_word",
    )
    filters = RequestFilters
    row_steps = REQUEST_ACTIONS
    joined = ("merchant", "order")
    row_template = "admin/request.html"
    explanation = "Refunds above the support limit, or from a store. Nobody can approve their own."
    facts = (
        "status_word",
        "amount_text",
        "merchant",
        "order_link",
        "buyer",
        "reason",
        "who",
        "asked_on",
        "decider",
        "decided",
        "note",
        "refunds",
    )

    column = Column[RefundRequest]
    asked_on = column("Requested", lambda row: moment(row.asked_at))
    amount_text = column("Amount", lambda row: money(row.amount, row.currency))
    who = column("Requested by", lambda row: row.asked_by.removeprefix("staff:"))
    status_word = column("Status", lambda row: state(row.status))
    order_link = column("Order", lambda row: order_number(row.order))
    buyer = column("Buyer", lambda row: buyer_of(row.order))
    decider = column("Decided by", lambda row: row.decided_by.removeprefix("staff:"))
    decided = column("Decided at", lambda row: moment(row.decided_at))
    refunds = column("Refund", _refund_link)

    def context_of(self, request: HttpRequest, row: RefundRequest) -> dict[str, Any]:
        waiting = row.status == RefundRequest.Status.WAITING
        is_own = waiting and row.asked_by == viewer_of(request).actor
        return {**super().context_of(request, row), "own": is_own}

"""The form that records a buyer's payment for what a store's staff added to an order."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.currencies import format_amount
from orders.stores.surcharges import amount_to_collect, record_collected
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.fields import reason_field
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.refund_action import WITHOUT_LIMIT


class SurchargeForm(ActionForm):
    owed = forms.IntegerField(widget=forms.HiddenInput)
    note = reason_field("Note", "How and when the buyer paid, such as a transfer's reference.")


class SurchargePaid(OrderAction):
    slug, route, permission = "store-payment", "store_payment", WITHOUT_LIMIT
    title, submit_label = "Record the buyer's payment", "Mark as paid"
    form_class = SurchargeForm
    effects = [
        "No money moves, and Sarvex's reports do not include this payment.",
        "The amount no longer comes off refunds that staff enter. This cannot be undone.",
    ]
    success_message = "The buyer's payment is recorded."

    def get_violations(self) -> list[str]:
        return [] if amount_to_collect(self.row) else ["The buyer owes nothing."]

    def initial(self) -> dict[str, Any]:
        return {"owed": amount_to_collect(self.row)}

    def summary_rows(self) -> list[tuple[str, Any]]:
        money = format_amount(amount_to_collect(self.row), self.row.currency)
        return [*super().summary_rows(), ("Added in the store", money)]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        amount, note = form_data["owed"], form_data["note"]
        return record_collected(amount=amount, note=note, claim=claim, now=timezone.now())

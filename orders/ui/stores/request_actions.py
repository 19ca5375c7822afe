"""The forms that decide a refund request from a store: send it, or close it without a payment."""

from __future__ import annotations

from typing import Any, ClassVar

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_units import parcels_of
from orders.base import storable
from orders.currencies import format_amount
from orders.errors import first_or_404
from orders.mails.store_notices import requested_items
from orders.models import RefundRequest, StoreOrder
from orders.models.refund_requests import STORE
from orders.refunds.approve_refund import approve_refund
from orders.refunds.record_offline_refund import record_request_as_paid
from orders.refunds.reject_refund import reject_refund
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.earlier_refunds import ApprovalForm, replacement_notice
from orders.ui.forms.fields import reason_field
from orders.ui.forms.offline_refund_action import RecordOfflineRefund
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.refund_action import WITHOUT_LIMIT, Refund


class DecisionForm(ActionForm):
    """Names the request that was shown, so that the decision never applies to a later one."""

    request = forms.CharField(widget=forms.HiddenInput, max_length=40)


class PaidForm(DecisionForm):
    note = reason_field("Note", "How and when the buyer was paid, such as a transfer's reference.")


class SendForm(ApprovalForm, DecisionForm):
    alternative = "It was a mistake"


class StoreRequestAction(OrderAction):
    permission = WITHOUT_LIMIT
    form_class: ClassVar[type[ActionForm]] = DecisionForm

    @property
    def request(self) -> RefundRequest | None:
        """The request that awaits a decision."""
        requests = self.row.refund_requests.filter(asked_by=STORE)
        return requests.filter(status=RefundRequest.Status.WAITING).first()

    def shown(self, form_data: dict[str, Any]) -> RefundRequest:
        requests = self.row.refund_requests.filter(asked_by=STORE, id=form_data["request"])
        return first_or_404(requests, "No such request.")

    def get_violations(self) -> list[str]:
        return [] if self.request else ["No refund from the store awaits a decision."]

    def initial(self) -> dict[str, Any]:
        return {"request": request.id} if (request := self.request) else {}

    def summary_rows(self) -> list[tuple[str, Any]]:
        rows = super().summary_rows()
        if request := self.request:
            rows.append((request.reason, format_amount(request.amount, request.currency)))
            rows += [("For", requested_items(request))] if request.items else []
        return rows


class SendStoreRefund(StoreRequestAction):
    slug, route = "store-refund", "approve_refund"
    title, is_destructive, returns_payment = "Send the refund", True, True
    form_class = SendForm
    effects = [
        "First check that the store's staff have not paid the buyer another way.",
        "The refund goes to the original payment method, and cannot be undone. Stock is unchanged.",
    ]

    @property
    def request(self) -> RefundRequest | None:
        """An approved refund that never reached the provider can be sent again."""
        unsent = RefundRequest.needing_resend().filter(order=self.row, asked_by=STORE)
        return super().request or unsent.last()

    def button(self, form: ActionForm) -> Button:
        request = self.row.refund_requests.filter(id=storable.text(form["request"].value())).first()
        money = format_amount(request.amount, request.currency) if request else ""
        return Button(label=f"Refund {money}".strip())

    def notice(self) -> str:
        order, sentences = self.row, []
        if StoreOrder.objects.filter(order=order, state=StoreOrder.State.MISSING).exists():
            sentences.append(
                "The order was deleted in the store, which cannot confirm this amount."
            )
        if parcels_of(order):
            sentences.append("Items of this order have shipped.")
        return " ".join([*sentences, replacement_notice(self.request)]).strip()

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        request = self.shown(form_data)
        self._sent = {"amount": request.amount}
        return approve_refund(request_id=request.id, claim=claim, now=timezone.now())

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return Refund(self.viewer, self.row).get_success_message(self._sent)

    def pending_message(self, form_data: dict[str, Any]) -> str:
        return Refund(self.viewer, self.row).pending_message(self._sent)

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return Refund(self.viewer, self.row).get_unknown_message(self._sent)


class StoreRefundPaid(StoreRequestAction):
    slug, route = "store-refund-paid", "offline_refund"
    title, submit_label = "Already paid another way", "Mark as paid"
    form_class = PaidForm
    effects = [
        *RecordOfflineRefund.effects,
        "Do not use it for a refund in the provider's dashboard, which Sarvex finds by itself.",
    ]
    success_message = "The refund is marked as paid another way."

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return record_request_as_paid(
            request_id=self.shown(form_data).id,
            note=form_data["note"],
            claim=claim,
            now=timezone.now(),
        )


class StoreRefundMistake(StoreRequestAction):
    slug, route = "store-refund-mistake", "refuse_refund"
    title, submit_label = "It was a mistake", "Close without a refund"
    effects = [
        "No money moves, and Sarvex does not ask about this change again.",
        "Undo it in the store too, and check the stock. A cancelled order is on hold until then.",
        "The store may have told the buyer to expect a refund.",
    ]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        request, note = self.shown(form_data), "A mistake in the store."
        reject_refund(request_id=request.id, claim=claim, note=note, now=timezone.now())
        return "No refund was sent. Now undo the change in the store."


STORE_REQUEST_ACTIONS: list[type[OrderAction]] = [
    SendStoreRefund,
    StoreRefundPaid,
    StoreRefundMistake,
]

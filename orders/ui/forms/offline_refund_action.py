"""The form that closes a failed refund as paid another way."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipped_refunds import CHECK_PARCELS, has_shipped_despite_refund
from orders.core.messages.operation_messages import is_released_unconfirmed
from orders.currencies import decimal_text, format_amount
from orders.models import Operation
from orders.refunds.record_offline_refund import record_offline_refund, why_no_offline_refund
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.fields import AmountField, AmountSnapshotField, amount_on_button, reason_field
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.refund_action import WITHOUT_LIMIT


class OfflineRefundForm(ActionForm):
    amount = AmountField(label="Amount paid")
    note = reason_field("Note", "How and when the buyer was paid, such as a transfer's reference.")
    seen_owed = AmountSnapshotField()

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        amount = self.fields["amount"]
        assert isinstance(amount, AmountField)
        amount.in_currency(self.action.row.currency)


class RecordOfflineRefund(OrderAction):
    """Record that the buyer got a failed refund's money outside Sarvex."""

    slug, route, permission = "paid-another-way", "offline_refund", WITHOUT_LIMIT
    title, form_class = "Paid another way", OfflineRefundForm
    effects = [
        "Use this after you have paid the buyer, such as by bank transfer. It moves no money.",
        "The amount can then no longer be refunded through Sarvex. This cannot be undone.",
    ]

    @property
    def owed(self) -> int:
        return amounts_owed([self.row.id])[self.row.id]

    def get_violations(self) -> list[str]:
        problem = why_no_offline_refund(self.row, owed=self.owed)
        return [problem] if problem else []

    def notice(self) -> str:
        refunds = self.row.operations.filter(type=Operation.Type.REFUND)
        if any(map(is_released_unconfirmed, refunds)):
            return "The provider may still complete an unconfirmed refund and pay the buyer twice."
        return CHECK_PARCELS if has_shipped_despite_refund(self.row) else ""

    def summary_rows(self) -> list[tuple[str, Any]]:
        owed = format_amount(self.owed, self.row.currency)
        return [*super().summary_rows(), ("Owed to the buyer", owed)]

    def initial(self) -> dict[str, Any]:
        owed = self.owed
        return {"amount": decimal_text(owed, self.row.currency), "seen_owed": owed}

    def button(self, form: ActionForm) -> Button:
        raw_input, currency = str(form["amount"].value() or "").strip(), self.row.currency
        return Button(
            label=f"Mark {amount_on_button(raw_input, currency)} as paid",
            field="amount",
            pattern=f"Mark {{}} {currency.upper()} as paid",
        )

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return record_offline_refund(
            amount=form_data["amount"],
            note=form_data["note"],
            expected_owed=form_data["seen_owed"],
            claim=claim,
            now=timezone.now(),
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        money = format_amount(form_data["amount"], self.row.currency)
        return f"{money} marked as paid another way."

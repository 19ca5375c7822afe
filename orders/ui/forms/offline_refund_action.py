"""The forms that record a refund as paid another way, and that waive a failed one."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import orjson
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_units import units_of
from orders.accounting.shipped_refunds import CHECK_PARCELS, has_shipped_despite_refund
from orders.core.messages.operation_messages import is_released_unconfirmed
from orders.currencies import format_amount
from orders.models import Operation, Order
from orders.refunds.record_offline_refund import record_as_paid, why_no_offline_refund
from orders.refunds.refund_command import RefundCommand
from orders.refunds.waive_refund import NOTHING_OWED, waive_refund
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.fields import AmountSnapshotField, reason_field
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.refund_action import WITHOUT_LIMIT, Refund
from orders.ui.forms.refund_form import RefundForm, asking

ITEMS_STAY_OFF = (
    "This refund took items off the order before it failed. They stay off and do not ship. If they"
    " were restocked and the buyer keeps them, correct your stock."
)


class OfflineRefundForm(RefundForm):
    reason = message = None  # type: ignore[assignment]
    note = reason_field("Note", "How and when the buyer was paid, such as a transfer's reference.")
    seen_owed = AmountSnapshotField()


class RecordOfflineRefund(Refund):
    """Record that the buyer got a refund outside Sarvex."""

    slug, route, permission = "paid-another-way", "offline_refund", WITHOUT_LIMIT
    title, form_class, links = "Paid another way", OfflineRefundForm, {}
    is_destructive = False
    effects = [
        "Use this after you have paid the buyer, in cash or by transfer. It moves no money.",
        "The amount can then no longer be refunded through Sarvex. This cannot be undone.",
    ]

    def get_violations(self) -> list[str]:
        problem = why_no_offline_refund(self.row, owed=self.owed)
        return [problem] if problem else []

    def notice(self) -> str:
        refunds = self.row.operations.filter(type=Operation.Type.REFUND)
        if any(map(is_released_unconfirmed, refunds)):
            return "The provider may still complete an unconfirmed refund and pay the buyer twice."
        return CHECK_PARCELS if has_shipped_despite_refund(self.row) else ""

    def summary_rows(self) -> list[tuple[str, Any]]:
        if not (owed := self.owed):
            return super().summary_rows()
        money = format_amount(owed, self.row.currency)
        return [*super().summary_rows(), ("Owed to the buyer", money)]

    def get_effects(self) -> list[str]:
        return [*self.effects, *self._prefill_notices()]

    def initial(self) -> dict[str, Any]:
        return super().initial() | {"seen_owed": self.owed}

    def command(self, form_data: dict[str, Any]) -> RefundCommand:
        return replace(super().command(form_data), is_offline=True)

    def label_for(self, amount: int) -> str:
        return f"Mark {format_amount(amount, self.row.currency)} as paid"

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        command, owed = self.command(form_data), form_data["seen_owed"]
        with asking():
            response = record_as_paid(command, expected_owed=owed, claim=claim, now=timezone.now())
        self._paid = orjson.loads(response.body)["amount"]
        return response

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"{format_amount(self._paid, self.row.currency)} marked as paid another way."


class WaiverForm(ActionForm):
    reason = reason_field("Reason", "Why the buyer is no longer owed this. Shown in the timeline.")
    seen_owed = AmountSnapshotField()


class WaiveRefund(OrderAction):
    """Close a failed refund without paying it."""

    slug, route, permission = "waive-refund", "waive_refund", WITHOUT_LIMIT
    title, form_class = "Waive refund", WaiverForm
    effects = [
        "Use this if the buyer agreed to go without the refund, such as by keeping the items.",
        "No money moves, and you can still refund later.",
    ]
    success_message = "The refund is waived."

    @property
    def submit_label(self) -> str:
        return f"Waive {format_amount(self.owed, self.row.currency)}"

    def get_violations(self) -> list[str]:
        return [] if self.owed else [NOTHING_OWED]

    def notice(self) -> str:
        has_ended = self.row.status == Order.Status.REFUNDED
        return ITEMS_STAY_OFF if has_ended or any(u.bounced for u in units_of(self.row)) else ""

    def initial(self) -> dict[str, Any]:
        return {"seen_owed": self.owed}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        reason, owed = form_data["reason"], form_data["seen_owed"]
        return waive_refund(reason=reason, expected_owed=owed, claim=claim, now=timezone.now())

"""The form that cancels a payment which waits for the bank's challenge."""

from __future__ import annotations

from typing import Any

from idempotency.responses import ActionResponse, Claim
from orders.core.responses import pending_response
from orders.handlers.registry import label_of
from orders.models import Operation
from orders.payments.end_hand_off import end_hand_off, why_cannot_end
from orders.payments.outcomes.hand_offs import END
from orders.ui.forms.operation_form import OperationForm


class EndAuthentication(OperationForm):
    route, permission = END, "orders.cancel_operation"
    title, submit_label = "Cancel payment", "Cancel payment"
    allowed_statuses = (Operation.Status.INDETERMINATE,)
    success_message = "The payment was cancelled."

    def get_violations(self) -> list[str]:
        reason = why_cannot_end(self.row)
        return [reason] if reason else super().get_violations()

    def get_effects(self) -> list[str]:
        return [
            (
                f"Sarvex asks {label_of(self.row.handler)} to cancel this payment. Once that is"
                " confirmed, its items are released and the buyer can pay another way."
            ),
            "If the buyer has already paid, the order is created instead.",
        ]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse | str:
        charge = end_hand_off(operation_id=self.row.id, claim=claim)
        if charge.status == Operation.Status.SUCCEEDED:
            return "The buyer had already paid, so the order was created. Nothing was cancelled."
        return self.get_success_message(form_data) if charge.is_final else pending_response(charge)

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return (
            f"{label_of(self.row.handler)} has not confirmed the cancellation yet. The purchase"
            " stays on hold, and the payment may still go through."
        )

    pending_message = get_unknown_message

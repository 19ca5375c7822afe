"""The base of the forms that act on one operation."""

from __future__ import annotations

from typing import Any

from orders.core.messages.wording import OPERATION_NAMES, status_label
from orders.currencies import format_amount
from orders.handlers.registry import label_of
from orders.models import Operation
from orders.ui.forms.actions import Action


class OperationForm(Action[Operation]):
    """An action on an operation. By default, it redirects to the purchase page."""

    section = "orders"
    allowed_statuses: tuple[str, ...] = ()  # the statuses that allow the action

    @property
    def back(self) -> str:
        return self.viewer.url("purchase", purchase_id=self.row.subject_id)

    @property
    def subject_label(self) -> str:
        return f"Order {self.row.order.name}" if self.row.order else "Purchase"

    @property
    def noun(self) -> str:
        if self.row.type == Operation.Type.CHARGE:
            return "payment"
        return OPERATION_NAMES.get(self.row.type, self.row.type)

    def get_violations(self) -> list[str]:
        if self.row.status in self.allowed_statuses:
            return []
        return [f"This is not possible now. Its status is “{status_label(self.row.status)}”."]

    def summary_rows(self) -> list[tuple[str, Any]]:
        """Return the details to search for in the provider's dashboard, and the checks so far."""
        operation = self.row
        checkout, sent_at = operation.checkout, operation.submitted_at
        buyer = operation.handler_request.get("buyer") or (checkout.buyer if checkout else {})
        rows = [
            ("Merchant", self.viewer.is_staff and operation.merchant_id),
            ("Type", f"{self.noun.capitalize()} at {label_of(operation.handler)}"),
            ("Amount", operation.amount and format_amount(operation.amount, operation.currency)),
            ("Mode", operation.livemode is False and "Test"),
            ("Buyer", buyer.get("name") or buyer.get("email")),
            ("Sent", sent_at and self.viewer.clock.exact(sent_at)),
            ("Operation ID", operation.root_id),
            ("Provider idempotency key", operation.handler_key),
            ("Provider ID", operation.reference),
            ("Status checks", operation.looks),
            ("Last result", operation.error_message),
        ]
        return [(label, value) for label, value in rows if value]

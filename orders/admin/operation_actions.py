"""The forms on an operation's page: cancel it, check its status, or resolve it manually."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.admin.actions import RowAction
from orders.admin.formatting import link_to_subject, operation_badge
from orders.models import Operation
from orders.payments.cancel_operation import cancel_operation
from orders.ui.forms.end_authentication_action import EndAuthentication
from orders.ui.forms.operation_form import OperationForm
from orders.ui.forms.resolve_actions import CheckStatus, Resolve


class OperationAction(RowAction[Operation], OperationForm):
    section = ""

    @property
    def subject_label(self) -> str:
        return self.row.id

    def summary_rows(self) -> list[tuple[str, Any]]:
        rows = [*super().summary_rows(), ("Status", operation_badge(self.row))]
        if not self.row.checkout_id:
            rows.append((self.row.subject_field.capitalize(), link_to_subject(self.row.subject_id)))
        return rows


class Cancel(OperationAction):
    """Cancel an accepted operation that has not been sent."""

    route, permission = "cancel_operation", "orders.cancel_operation"
    title, submit_label = "Cancel operation", "Cancel operation"
    allowed_statuses = (Operation.Status.ACCEPTED,)
    effects = ["It has not been sent and will not be. Its idempotency key cannot be used again."]
    success_message = "The operation was cancelled before it was sent."

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        """Cancel the operation, unless a worker sends it first."""
        return cancel_operation(operation_id=self.row.id, claim=claim, now=timezone.now())


class LookUp(OperationAction, CheckStatus):
    pass


class CancelPayment(OperationAction, EndAuthentication):
    pass


class ResolveOperation(OperationAction, Resolve):
    calls_provider = True


OPERATION_ACTIONS: dict[str, type[OperationAction]] = {
    "look-up": LookUp,
    "settle": ResolveOperation,
    "cancel": Cancel,
    "end-authentication": CancelPayment,
}

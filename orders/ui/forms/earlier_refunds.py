"""Confirm that a store's refund request does not repeat a refund that was already paid."""

from __future__ import annotations

from typing import Any

from django import forms

from orders.accounting.store_changes import amount_charged
from orders.core.rules.item_rules import ItemChoice
from orders.currencies import format_amount
from orders.models import RefundRequest
from orders.refunds.refund_command import replacement_warning
from orders.ui.forms.action_forms import ActionForm


class ApprovalForm(ActionForm):
    """The form of an action that sends a requested refund. Its `request` is the unsent one."""

    is_additional = forms.BooleanField(
        error_messages={"required": "Confirm that this is not one of the earlier refunds."}
    )
    alternative = "Reject"

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        field, repaid = self.fields["is_additional"], 0
        # Without a request, this is a resubmission, and its own refund is among the earlier ones.
        if (request := self.action.request) and request.is_from_store:
            repaid = request.order.amount_total - amount_charged(request.order)
            money = format_amount(repaid, request.currency)
            field.label = f"This is in addition to the {money} already returned"
            field.help_text = (
                f"If staff entered one of those refunds again, choose “{self.alternative}” instead."
            )
        self.show_only_if("is_additional", condition=bool(repaid))


def replacement_notice(request: RefundRequest | None) -> str:
    """Warn the approver if the request is for items that were replaced."""
    if request is None or request.items is None:
        return ""
    return replacement_warning(request.order, ItemChoice.load(request.items))

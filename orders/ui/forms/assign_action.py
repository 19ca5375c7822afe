"""The form that assigns a refund by amount, or an uncaptured remainder, to items."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_account import account_of
from orders.accounting.refund_records import read_unassigned
from orders.accounting.split_refunds import OFFLINE
from orders.base.order_items import ItemRefund
from orders.core.failed_refunds import max_repaid
from orders.core.rules.item_rules import plan_item_refund, value_of
from orders.currencies import format_amount
from orders.errors import ServiceError
from orders.printing.contents import Dates
from orders.refunds.assign_amount import NOTHING_UNASSIGNED, assign_amount, plan_assignment
from orders.refunds.unassigned_rules import describe_unassigned
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.fields import AmountSnapshotField
from orders.ui.forms.item_fields import ItemFields, chosen_items
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.refund_action import WITHOUT_LIMIT

CHANGES_TAX = "Its tax changes to these items' rates. Your reports show that with today's date."


class AssignForm(ItemFields):
    # Not a ChoiceField: a form that is sent again must stay valid.
    refund = forms.CharField(label="Amount to assign", max_length=300, widget=forms.Select)
    goodwill = forms.BooleanField(
        label="Goodwill",
        required=False,
        help_text="The amount, or the rest of it, was a discount or an apology.",
    )
    seen_unassigned = AmountSnapshotField()
    field_order = ("shipping", "restock", "restock_returned", "goodwill")

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        order = self.action.row
        dates, unassigned = Dates.of(order), read_unassigned(order)
        self.fields["refund"].initial = unassigned[-1].reference if unassigned else ""
        self.fields["refund"].widget.choices = [
            (
                entry.reference,
                describe_unassigned(entry, order.currency)
                + (f" ({dates(entry.at)})" if entry.provider_id else ""),
            )
            for entry in unassigned
        ]

    def other_fields(self) -> list[forms.BoundField]:
        return [field for field in super().other_fields() if field.name != "refund"]


class Assign(OrderAction):
    """Assign an amount to units, or mark it as goodwill."""

    slug, route, permission = "assign", "assign_amount", WITHOUT_LIMIT
    title, form_class, template = "Assign amount", AssignForm, "people/assign.html"
    phrase = "assign an amount of"

    def get_violations(self) -> list[str]:
        return [] if account_of(self.row).amount_unassigned else [NOTHING_UNASSIGNED]

    def initial(self) -> dict[str, Any]:
        return {"seen_unassigned": account_of(self.row).amount_unassigned}

    def get_effects(self) -> list[str]:
        return [
            "The items that this money was for do not ship, and cannot be refunded again.",
            "This moves no money, and cannot be undone.",
            *[CHANGES_TAX] * bool(self.row.checkout.tax_amount),
        ]

    def button(self, form: ActionForm) -> Button:
        with suppress(ServiceError):  # pressing the button shows why
            if form.is_valid():
                return self._confirmation(form.cleaned_data)
        return Button(label="Review")

    def _confirmation(self, form_data: dict[str, Any]) -> Button:
        order = self.row
        items = plan_assignment(
            order, form_data["refund"], chosen_items(order, form_data), despite_shortfall=True
        )
        entry: ItemRefund = {
            **plan_item_refund(order, items),
            "paid": 0,
            "covers": {**items.covers},
        }
        amount, price = sum(items.covers.values()), value_of(order, entry)
        money = format_amount(amount, order.currency)
        explanation = f"{money} was for {items.describe(order)}."
        if price > amount:
            short = format_amount(price - amount, order.currency)
            explanation += f" The buyer does not get the other {short} of their price back."
        may_have_counted = not (items.skips_bounced or OFFLINE in items.covers)
        if may_have_counted and max_repaid(order, entry) == 0:
            explanation += (
                " It does not repay the failed refund. If it was meant to, assign that refund's"
                " items first."
            )
        return Button(label=f"Assign {money}", explanation=explanation)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return assign_amount(
            claim=claim,
            refund=form_data["refund"],
            items=chosen_items(self.row, form_data),
            despite_shortfall=True,  # the confirmation states it
            expected_unassigned=form_data["seen_unassigned"],
            now=timezone.now(),
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"Assigned to {chosen_items(self.row, form_data).describe(self.row)}."

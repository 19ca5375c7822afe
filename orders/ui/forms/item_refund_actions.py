"""The forms that refund an order's items, and that cancel a paid order."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.fees import shipping_label
from orders.accounting.order_account import account_of
from orders.accounting.order_units import parcels_of, units_of
from orders.core.rules.item_rules import (
    HAS_SHIPPED,
    ItemChoice,
    amount_for_items,
    amounts_left,
    are_free,
)
from orders.currencies import format_amount
from orders.errors import Invalid, ServiceError
from orders.models import Order
from orders.refunds.assign_amount import remove_free_items
from orders.refunds.unassigned_rules import PossiblyRefunded
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.fields import AmountField
from orders.ui.forms.item_fields import ItemFields, RestockForm, chosen_items
from orders.ui.forms.refund_action import REFUND, REQUEST_REFUND, Refund, RefundReasonForm

CALCULATE = "Calculate refund"
NOTHING_LEFT = "Every item and the shipping have been refunded. Refund any rest by amount."


class CancelForm(RestockForm, RefundReasonForm):
    field_order = ("restock",)


class ItemsForm(ItemFields, RefundReasonForm):
    amount = AmountField(
        label="Lower amount",
        required=False,
        help_text="Optional. To keep a part, such as a restocking fee, enter the total to refund.",
    )
    despite_unassigned = forms.BooleanField(required=False)
    field_order = ("shipping", "restock", "amount")

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        unassigned = self.account.amount_unassigned
        money = format_amount(unassigned, self.action.row.currency)
        self.fields["despite_unassigned"].label = f"The unassigned {money} was not for these items"
        self.show_only_if("despite_unassigned", condition=unassigned > 0)

    def raw_input(self) -> dict[str, Any]:
        """A new form can have another unassigned amount, so it asks again."""
        return super().raw_input() | {"despite_unassigned": False}

    def clean(self) -> dict[str, Any]:
        values = super().clean()
        if not self.errors and self.action.items(values).is_everything:
            raise forms.ValidationError("Enter a quantity or a shipping amount.")
        if values.get("amount") == 0:
            self.add_error("amount", "Enter an amount above zero, or leave it empty.")
        return values


class ItemAction(Refund):
    """A refund whose amount follows from its items."""

    phrase = "refund"
    _key = ""

    def items(self, form_data: dict[str, Any]) -> ItemChoice:
        raise NotImplementedError

    def initial(self) -> dict[str, Any]:
        return {name: value for name, value in super().initial().items() if name != "amount"}

    def amount(self, form_data: dict[str, Any]) -> int:
        """Return the amount to refund; zero if the refund would be rejected."""
        with suppress(ServiceError):
            amount = amount_for_items(self.row, self.items(form_data), form_data.get("amount"))
            return amount or self.row.amount_refundable
        return 0

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse | str:
        self._key = claim.key
        return super().perform(form_data, claim)

    def money(self, form_data: dict[str, Any]) -> str:
        """Return the amount that was sent or requested, also if the form was sent before."""
        for rows in (self.row.operations, self.row.refund_requests):
            if refund := rows.filter(idempotency_key=self._key).first():
                return format_amount(refund.amount, self.row.currency)
        return format_amount(self.amount(form_data), self.row.currency)

    def operation_type_for(self, amount: int) -> str:
        return REQUEST_REFUND if self.alone < amount <= self.row.amount_refundable else REFUND


class RefundItems(ItemAction):
    """Refund chosen units and shipping. The amount is shown before anything is sent."""

    slug = "refund-items"
    form_class, template = ItemsForm, "people/refund_items.html"

    @property
    def title(self) -> str:
        return "Take off items" if self.row.is_free else "Refund items"

    def get_effects(self) -> list[str]:
        return ["These items will not ship."] if self.row.is_free else super().get_effects()

    def get_violations(self) -> list[str]:
        if account_of(self.row).has_free_units:
            return []
        return super().get_violations() or ([] if self.has_items_left else [NOTHING_LEFT])

    def items(self, form_data: dict[str, Any]) -> ItemChoice:
        return chosen_items(self.row, form_data)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse | str:
        items = self.items(form_data)
        if are_free(self.row, items) and not form_data.get("amount"):
            remove_free_items(claim=claim, items=items, now=timezone.now())
            return f"{items.describe(self.row)} taken off the order."
        try:
            return super().perform(form_data, claim)
        except PossiblyRefunded as error:
            errors = {"despite_unassigned": error.extra_fields["violations"]}
            raise Invalid(error.detail, errors=errors) from error

    def button(self, form: ActionForm) -> Button:
        if form.is_valid() and are_free(self.row, free := self.items(form.cleaned_data)):
            explanation = f"These items were free.{self._unused_shipping(free, 0)}"
            return Button(label="Take off the order", explanation=explanation)
        amount = self.amount(form.cleaned_data) if form.is_valid() else 0
        if not amount:  # pressing it shows why
            return Button(label=CALCULATE)
        money = format_amount(amount, self.row.currency)
        items = self.items(form.cleaned_data)
        explanation = f"The refund for {items.describe(self.row)} comes to {money}."
        explanation += self._unused_shipping(items, amount)
        return Button(label=f"{self.operation_type_for(amount)} {money}", explanation=explanation)

    def _unused_shipping(self, items: ItemChoice, amount: int) -> str:
        """Warn of shipping that stays paid if this refund leaves the order without a parcel."""
        order = self.row
        lines = units_of(order)
        if any(line.shipped or line.to_ship > items.unshipped.get(line.index, 0) for line in lines):
            return ""
        unused = min(amounts_left(order)[-1] - items.shipping, order.amount_refundable - amount)
        money = format_amount(unused, order.currency)
        name = shipping_label(order.checkout).lower()
        return f" Nothing will ship, but {money} of {name} is not refunded." if unused else ""


class CancelOrder(ItemAction):
    """Refund the remaining balance of an order that has not shipped."""

    slug, title, form_class = "cancel-order", "Cancel order", CancelForm
    template = "people/step.html"

    def get_violations(self) -> list[str]:
        if self.row.status == Order.Status.REFUNDED:
            return ["The order is already cancelled and refunded."]
        return [HAS_SHIPPED] if parcels_of(self.row) else super().get_violations()

    def items(self, form_data: dict[str, Any]) -> ItemChoice:
        return ItemChoice(restock=form_data["restock"], cancels=True)

    def initial(self) -> dict[str, Any]:
        return super().initial() | {"restock": True}

    def get_effects(self) -> list[str]:
        return ["The order is refunded in full, and does not ship.", *super().get_effects()]

    def button(self, form: ActionForm) -> Button:
        amount = self.row.amount_refundable
        money, action = format_amount(amount, self.row.currency), self.operation_type_for(amount)
        return Button(label=f"{'Cancel order and refund' if action == REFUND else action} {money}")

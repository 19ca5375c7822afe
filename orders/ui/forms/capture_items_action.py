"""The form that captures some of an order's items, and releases the others."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace
from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_account import account_of
from orders.accounting.order_units import Units
from orders.core.request_results import units_to_cancel
from orders.core.rules.item_rules import amount_to_capture, released_by
from orders.currencies import decimal_text, format_amount
from orders.errors import ServiceError
from orders.fulfilment.capture_order import capture_order, left_in_store, why_less_is_owed
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.item_fields import ItemFields, chosen_items, shipping_fields
from orders.ui.forms.order_actions import Capture, Void


class CaptureItemsForm(ItemFields):
    restock = forms.BooleanField(label="Restock the other items", required=False)
    field_order = ("shipping", "restock")
    unshipped_label = "Quantity"

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.pop("restock_returned", None)

    def line_fields(self, units: Units) -> list[forms.BoundField]:
        """One field counts a line's shipped and unshipped units."""
        return super().line_fields(replace(units, shipped=0))

    def clean(self) -> dict[str, Any]:
        values = super().clean()
        if not self.errors and not chosen_items(self.action.row, values).quantities:
            raise forms.ValidationError("Enter a quantity. To capture nothing, void the order.")
        return values


class CaptureItems(Capture):
    """Capture the price of chosen units. The amount is shown before anything is sent."""

    slug, title, form_class = "capture-items", "Capture items", CaptureItemsForm
    permission, phrase = Void.permission, "capture"  # it releases the rest

    def has_permission(self) -> bool:
        return super().has_permission() and self.viewer.has_permission(Capture.permission)

    def get_violations(self) -> list[str]:
        return Capture(self.viewer, self.row).get_violations()

    def initial(self) -> dict[str, Any]:
        account, left = account_of(self.row), left_in_store(self.row)
        ordered = Counter({line.index: line.ordered for line in account.lines})
        units = Counter(left.quantities) if left else ordered
        kept = units & (ordered - units_to_cancel(self.row)) or units
        return {
            **{f"unshipped_{index}": kept[index] for index in units},
            **{
                name: decimal_text(amount, self.row.currency)
                for name, amount in shipping_fields(account).items()
            },
            "restock": True,
        }

    def get_effects(self) -> list[str]:
        effect = "The buyer pays for these items. The others are released, and do not ship."
        shipped = "Shipped items that you leave out are not paid for, and not restocked."
        effects = [why_less_is_owed(self.row), effect, shipped if self.row.parcels else ""]
        return [*filter(None, effects)]

    def amount(self, form_data: dict[str, Any]) -> int:
        return amount_to_capture(self.row, chosen_items(self.row, form_data), None)

    def button(self, form: ActionForm) -> Button:
        if not form.is_bound and units_to_cancel(self.row):  # the prefilled items have a price
            form = type(form)({name: form[name].value() or "" for name in form.fields}, action=self)
        with suppress(ServiceError):  # pressing the button shows why
            if form.is_valid():
                money = format_amount(self.amount(form.cleaned_data), self.row.currency)
                remainder = released_by(self.row, chosen_items(self.row, form.cleaned_data))
                remainder = replace(remainder, is_goodwill=False)
                released = "nothing" if remainder.is_everything else remainder.describe(self.row)
                return Button(label=f"Capture {money}", explanation=f"This releases {released}.")
        return Button(label="Calculate capture")

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        items = chosen_items(self.row, form_data)
        return capture_order(claim=claim, items=items, now=timezone.now())

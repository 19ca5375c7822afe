"""The forms that refund an order's items, and that cancel a paid order."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, NamedTuple

from django import forms

from idempotency.responses import Answer, Claim
from orders.core.line_items import line_name
from orders.core.order_units import Units, digital_lines, parcels_of, units_of
from orders.core.rules.item_rules import HAS_SHIPPED, ItemChoice, amount_for_items, amounts_left
from orders.currencies import format_amount
from orders.errors import Refusal
from orders.models import Order
from orders.ui.forms.fields import AmountField
from orders.ui.forms.refund_step import ASK, REFUND, Refund, RefundReasonForm, has_stock
from orders.ui.forms.step_forms import StepForm
from orders.ui.forms.steps import Button

CALCULATE = "Calculate refund"
NOTHING_LEFT = "Every item and the shipping have been refunded. Refund any rest by amount."


class RestockForm(RefundReasonForm):
    restock = forms.BooleanField(label="Restock the items", required=False)
    field_order: tuple[str, ...] = ("restock",)

    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        self.ask_only_if("restock", is_asked=has_stock(self.step.row))


class LineFields(NamedTuple):
    name: str
    paid: str
    fields: list[forms.BoundField]


class ItemsForm(RestockForm):
    """A quantity for the unshipped and the shipped units of each line.

    The limits are checked under the order's lock, so a form that is sent again stays valid.
    """

    shipping = AmountField(label="Shipping", required=False)
    amount = AmountField(
        label="Lower amount",
        required=False,
        help_text="Optional. To keep a part, such as a restocking fee, enter the total to refund.",
    )
    field_order = ("shipping", "restock", "amount")

    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        order: Order = self.step.row
        for field in self.fields.values():
            if isinstance(field, AmountField):
                field.in_currency(order.currency)
        left = amounts_left(order)
        self.fields["shipping"].help_text = f"Up to {format_amount(left[-1], order.currency)}."
        self.ask_only_if("shipping", is_asked=left[-1] > 0)
        self.other_fields = self.visible_fields()
        self.lines = [
            LineFields(
                name=line_name(order.line_items[units.index]),
                paid=f"{format_amount(left[units.index], order.currency)} for {units.refundable}",
                fields=fields,
            )
            for units in units_of(order)
            if (fields := self._add_quantities(units))
        ]

    def _add_quantities(self, units: Units) -> list[forms.BoundField]:
        added = []
        is_download = units.index in digital_lines(self.step.row)
        for kind, label, most in (
            ("unshipped", "Not shipped", units.to_ship),
            ("returned", "Returned", units.refundable - units.to_ship),
        ):
            name = f"{kind}_{units.index}"
            if most > 0 or self.data.get(name):
                is_plain = is_download and most == units.refundable
                field = self.fields[name] = forms.IntegerField(
                    label=f"{'Quantity' if is_plain else label} (up to {max(most, 0)})",
                    required=False,
                    min_value=0,
                    max_value=units.ordered,
                )
                field.widget.attrs["max"] = max(most, 0)
                added.append(self[name])
        return added

    def clean(self) -> dict[str, Any]:
        """Drop empty quantities: which fields the form has depends on the order's state."""
        is_quantity = ("unshipped_", "returned_")
        values = {
            name: value
            for name, value in self.cleaned_data.items()
            if value or not name.startswith(is_quantity)
        }
        if not self.errors and self.step.items(values).is_everything:
            raise forms.ValidationError("Enter a quantity or a shipping amount.")
        if values.get("amount") == 0:
            self.add_error("amount", "Enter an amount above zero, or leave it empty.")
        return values


class ItemStep(Refund):
    """A refund whose amount follows from its items."""

    phrase = "refund"
    _key = ""

    def items(self, form_data: dict[str, Any]) -> ItemChoice:
        raise NotImplementedError

    def initial(self) -> dict[str, Any]:
        return {name: value for name, value in super().initial().items() if name != "amount"}

    def amount(self, form_data: dict[str, Any]) -> int:
        """Return what would be refunded now; zero if the refund would be rejected."""
        with suppress(Refusal):
            amount = amount_for_items(self.row, self.items(form_data), form_data.get("amount"))
            return amount or self.row.amount_refundable
        return 0

    def do(self, form_data: dict[str, Any], claim: Claim) -> Answer | str:
        self._key = claim.key
        return super().do(form_data, claim)

    def money(self, form_data: dict[str, Any]) -> str:
        """Return the amount that was sent or requested, also if the form was sent before."""
        for rows in (self.row.operations, self.row.refund_requests):
            if refund := rows.filter(idempotency_key=self._key).first():
                return format_amount(refund.amount, self.row.currency)
        return format_amount(self.amount(form_data), self.row.currency)

    def verb_for(self, amount: int) -> str:
        return ASK if self.alone < amount <= self.row.amount_refundable else REFUND


class RefundItems(ItemStep):
    """Refund chosen units and shipping. The amount is shown before anything is sent."""

    verb, title = "refund-items", "Refund items"
    form_class, template = ItemsForm, "people/refund_items.html"

    def obstacles(self) -> list[str]:
        return super().obstacles() or ([] if self.has_items_left else [NOTHING_LEFT])

    def items(self, form_data: dict[str, Any]) -> ItemChoice:
        downloads = digital_lines(self.row)
        counts = {
            index: (
                form_data.get(f"unshipped_{index}") or 0,
                form_data.get(f"returned_{index}") or 0,
            )
            for index in range(len(self.row.line_items))
        }
        return ItemChoice(
            quantities={index: sum(pair) for index, pair in counts.items() if any(pair)},
            returned={index: pair[1] for index, pair in counts.items() if pair[1]},
            unshipped={i: pair[0] for i, pair in counts.items() if pair[0] and i not in downloads},
            shipping=form_data.get("shipping") or 0,
            restock=form_data["restock"],
        )

    def button(self, form: StepForm) -> Button:
        amount = self.amount(form.cleaned_data) if form.is_valid() else 0
        if not amount:  # pressing it shows why
            return Button(words=CALCULATE)
        money = format_amount(amount, self.row.currency)
        items = self.items(form.cleaned_data)
        explanation = f"The refund for {items.describe(self.row)} comes to {money}."
        if unused := self._unused_shipping(items, amount):
            shipping = format_amount(unused, self.row.currency)
            explanation += f" Nothing will ship, but {shipping} of shipping is not refunded."
        return Button(words=f"{self.verb_for(amount)} {money}", explanation=explanation)

    def _unused_shipping(self, items: ItemChoice, amount: int) -> int:
        """Return the shipping that stays paid if this refund leaves the order without a parcel."""
        order = self.row
        lines = units_of(order)
        if any(line.shipped or line.to_ship > items.unshipped.get(line.index, 0) for line in lines):
            return 0
        return min(amounts_left(order)[-1] - items.shipping, order.amount_refundable - amount)


class CancelOrder(ItemStep):
    """Refund all that is left of an order that has not shipped."""

    verb, title, form_class = "cancel-order", "Cancel order", RestockForm
    template = "people/step.html"

    def obstacles(self) -> list[str]:
        if self.row.status == Order.Status.REFUNDED:
            return ["The order is already cancelled and refunded."]
        return [HAS_SHIPPED] if parcels_of(self.row) else super().obstacles()

    def items(self, form_data: dict[str, Any]) -> ItemChoice:
        return ItemChoice(restock=form_data["restock"], cancels=True)

    def initial(self) -> dict[str, Any]:
        return super().initial() | {"restock": True}

    def sentences(self) -> list[str]:
        return ["The order is refunded in full, and does not ship.", *super().sentences()]

    def button(self, form: StepForm) -> Button:
        amount = self.row.amount_refundable
        money, verb = format_amount(amount, self.row.currency), self.verb_for(amount)
        return Button(words=f"{'Cancel order and refund' if verb == REFUND else verb} {money}")

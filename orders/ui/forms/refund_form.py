"""The one form for refunds: the order's lines, its shipping and an extra amount."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from django import forms

from orders.accounting.fees import shipping_label
from orders.accounting.line_items import line_name
from orders.accounting.line_stock import unclear_lines
from orders.accounting.order_units import Units, units_of
from orders.accounting.replacements import resent_items
from orders.accounting.shipments import item_names
from orders.anomalies.extra_payments import CONFIRMATION
from orders.base.order_items import restocked
from orders.core.rules.item_rules import ItemChoice, amounts_left, plan_item_refund
from orders.currencies import format_amount
from orders.errors import Invalid
from orders.models import Order
from orders.payments.outcomes.double_charges import extra_payments
from orders.refunds.refund_command import (
    REPEATED,
    REPLACED,
    UNASSIGNED,
    ConfirmationNeeded,
    RefundCommand,
    tax_of,
)
from orders.refunds.refund_request_rules import RefundTotalsSnapshot
from orders.refunds.repeated_refunds import recent_amounts
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.fields import AmountField, AmountSnapshotField
from orders.ui.forms.item_fields import ItemFields, chosen_items, has_stock, with_restock

CALCULATE, EXTRA_PAYMENT = "Calculate refund", "despite_extra_payment"
UNCLEAR = (
    "Sarvex cannot tell which unit of {} came back, because one was restocked or exchanged before."
    " If this refund includes it, leave this unticked and then use Restock on the order."
)
# These do not change the total.
TEXT_FIELDS = {"reason", "note", "message", EXTRA_PAYMENT}


class RefundForm(ItemFields):
    """The `seen_` fields have the order's refund totals at the time the form was shown."""

    extra = AmountField(
        label="Extra amount", required=False, help_text="On top of any items, such as goodwill."
    )
    amount = AmountField(
        label="Lower total",
        required=False,
        help_text="To keep a part, such as a restocking fee, enter the total to refund.",
    )
    despite_unassigned = forms.BooleanField(required=False)
    despite_replacement = forms.BooleanField(label="Refund replaced items too", required=False)
    despite_repeat = forms.BooleanField(label="Refund the same amount again", required=False)
    despite_extra_payment = forms.BooleanField(
        label=CONFIRMATION,
        error_messages={"required": "Refund the extra payment instead, or confirm this refund."},
    )
    reason = forms.CharField(
        max_length=500,
        widget=forms.TextInput({"autocomplete": "off"}),
        help_text="Shown in the order's timeline. The buyer does not see it.",
    )
    message = forms.CharField(
        label="Message to the buyer (optional)",
        required=False,
        max_length=500,
        widget=forms.Textarea({"rows": 2}),
        help_text="Included in the refund email.",
    )
    seen_refunded = AmountSnapshotField()
    seen_pending = AmountSnapshotField()
    seen_offline = AmountSnapshotField()

    field_order: Iterable[str] = ("shipping", "extra", "amount", "restock", "restock_returned")

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        order, unassigned = self.action.row, self.account.amount_unassigned
        money = format_amount(unassigned, order.currency)
        self.fields[UNASSIGNED].label = f"The earlier {money} was not for these items"
        self.show_only_if(UNASSIGNED, condition=unassigned > 0)
        replacements = ", ".join(item_names(order, resent_items(order)))
        self.fields[REPLACED].help_text = f"The buyer was sent a replacement: {replacements}."
        self.show_only_if(REPLACED, condition=bool(replacements))
        recent = [format_amount(amount, order.currency) for amount in sorted(recent_amounts(order))]
        self.fields[REPEATED].help_text = f"Recently refunded: {'; '.join(recent)}."
        self.show_only_if(REPEATED, condition=bool(recent))
        is_paid_twice = self.action.returns_payment and any(extra_payments(order))
        self.show_only_if(EXTRA_PAYMENT, condition=is_paid_twice)
        if names := [line_name(order.line_items[i]) for i in sorted(unclear_lines(order))]:
            self.fields["restock_returned"].help_text = UNCLEAR.format(", ".join(names))
        for name in ("extra", "amount"):
            self.show_only_if(name, condition=not order.is_free)
        if "reason" in self.fields:  # a request's reply does not need a refund email
            self.show_only_if("message", condition=not order.is_free)
        if "reason" in self.fields and not self.action.viewer.is_staff:
            self.fields["reason"].required = False
            self.fields["reason"].label = "Reason (optional)"

    def line_fields(self, units: Units) -> list[forms.BoundField]:
        added, name = super().line_fields(units), f"off_{units.index}"
        if (added and self.account.left[units.index]) or self.data.get(name):
            field = self.fields[name] = AmountField(label="Money off", required=False)
            field.in_currency(self.action.row.currency)
            added.append(self[name])
        return added

    def clean_amount(self) -> int | None:
        amount: int | None = self.cleaned_data["amount"]
        if amount == 0:
            raise forms.ValidationError("Enter an amount above zero, or leave it empty.")
        return amount

    def clean(self) -> dict[str, Any]:
        values = super().clean()
        if not self.errors.keys() - TEXT_FIELDS:
            self.check_choice(values)
        return values

    def check_choice(self, values: dict[str, Any]) -> None:
        if chosen_items(self.action.row, values).is_everything and not values.get("amount"):
            raise forms.ValidationError("Enter a quantity or an amount.")

    def current_values(self) -> dict[str, Any] | None:
        """Return the entered or prefilled values, unless they cannot give a total."""
        form: ActionForm = self
        if not self.is_bound:
            shown = {name: self[name].value() or "" for name in self.fields}
            totals = {name: self[name].value() for name in self.fields if name.startswith("seen_")}
            form = type(self)(shown | totals, action=self.action)
        return None if form.errors.keys() - TEXT_FIELDS - {"deduct"} else form.cleaned_data

    def body(self) -> dict[str, Any]:
        """Match the fingerprint that 0.6.0, which has neither field, gives the same form."""
        omitted = {REPEATED} if self.cleaned_data.get("message") else {REPEATED, "message"}
        omitted.add(EXTRA_PAYMENT)
        return {name: value for name, value in super().body().items() if name not in omitted}

    def raw_input(self) -> dict[str, Any]:
        """A new form can have other warnings, so it asks again."""
        return super().raw_input() | {UNASSIGNED: False, REPLACED: False, REPEATED: False}

    def with_errors(self, error: Invalid) -> ActionForm:
        """An error about the total belongs to its field only if the user has entered one."""
        is_about_total = "amount" in error.extra_fields.get("errors", ())
        if is_about_total and not self.cleaned_data.get("amount"):
            error = Invalid(error.detail)
        return super().with_errors(error)


def command_of(order: Order, values: dict[str, Any]) -> RefundCommand:
    """Return a valid form's command. An extra amount on its own is a refund by amount."""
    items = chosen_items(order, values)
    has_items = not replace(items, extra=0).is_everything
    amount = values.get("amount") or (None if has_items else items.extra)
    if not has_items and amount == order.amount_refundable:  # it ends the order, so it can restock
        counts = [(line.to_ship, line.returnable) for line in units_of(order)]
        items = with_restock(replace(items, extra=0), values, counts)
        has_items = items.restock or bool(items.restocks_unshipped)
    return RefundCommand(
        amount=amount,
        items=items if has_items else None,
        reason=values.get("reason") or values.get("note", ""),
        message=values.get("message", ""),
        snapshot=RefundTotalsSnapshot(
            refunded=values["seen_refunded"],
            pending=values["seen_pending"],
            offline=values["seen_offline"],
        ),
        despite_replacement=values.get(REPLACED, False),
        despite_repeat=values.get(REPEATED, False),
    )


def initial_totals(order: Order) -> dict[str, Any]:
    return {
        "seen_refunded": order.amount_refunded,
        "seen_pending": order.amount_refund_pending,
        "seen_offline": order.amount_refunded_offline,
    }


@contextmanager
def asking() -> Iterator[None]:
    """Turn each missing confirmation into an error of its checkbox."""
    try:
        yield
    except ConfirmationNeeded as error:
        errors = {name: [warning] for name, warning in error.warnings.items()}
        raise Invalid(error.detail, errors=errors) from error


def explain(order: Order, amount: int, items: ItemChoice | None) -> str:
    """State a refund's total and its tax, and its effect on the stock and the shipping."""
    money = format_amount(amount, order.currency)
    if order.checkout.tax_amount:
        money += f", including {format_amount(tax_of(order, amount, items), order.currency)} of tax"
    if items is None:
        stock = " A refund without items does not restock." if has_stock(order) else ""
        return f"The refund comes to {money}.{stock}"
    sentences = [f"The refund for {items.describe(order)} comes to {money}."]
    if has_stock(order):
        units = restocked(plan_item_refund(order, items, is_made=True))
        names = units and ItemChoice(quantities=units).describe(order)
        sentences.append(f"It restocks {names}." if names else "Nothing is restocked.")
    lines = units_of(order)
    if not any(line.shipped or line.to_ship > items.unshipped.get(line.index, 0) for line in lines):
        unused = min(amounts_left(order)[-1] - items.shipping, order.amount_refundable - amount)
        if unused > 0:
            money, name = format_amount(unused, order.currency), shipping_label(order.checkout)
            sentences.append(f"Nothing will ship, but {money} of {name.lower()} is not refunded.")
    return " ".join(sentences)

"""The form of a step: it is sent for one intent, however often it is sent."""

from __future__ import annotations

from typing import Any

from django import forms
from django.core.exceptions import ValidationError

from orders.errors import Invalid
from orders.handlers.registry import amounts_of
from orders.ui.forms.claims import IS_INTENT
from orders.ui.forms.fields import AmountField


class StepForm(forms.Form):
    """What a step asks. `step` knows the row that it is about, and who fills it in."""

    intent = forms.CharField(widget=forms.HiddenInput, validators=[IS_INTENT])

    def __init__(self, *args: Any, step: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        self.step = step

    def ask_only_if(self, name: str, *, is_asked: bool) -> None:
        """Show a field only where it matters.

        It stays in the form: what was sent with it means the same when it is sent again.
        """
        if not is_asked:
            self.fields[name].required = False
            self.fields[name].widget = forms.HiddenInput()

    def to_fill_in(self) -> str:
        """Return the first field that must be filled in and is empty, if there is one."""
        for field in self.visible_fields():
            if field.field.required and not field.value():
                return field.name
        return ""

    def body(self) -> dict[str, Any]:
        """Return what the form means; another meaning under the same intent is refused."""
        return {name: value for name, value in self.cleaned_data.items() if name != "intent"}

    def typed(self) -> dict[str, Any]:
        """Return what the person has written, as it was written."""
        shown = [name for name, field in self.fields.items() if not field.widget.is_hidden]
        return {name: self[name].data for name in shown if name in self.data}

    def marked(self, refusal: Invalid) -> StepForm:
        """Return the form with what was found wrong beside each field."""
        wrong = refusal.members.get("errors") or {None: refusal.detail}
        for name, problems in wrong.items():
            self.add_error(name if name in self.fields else None, problems)
        return self


class AmountForm(StepForm):
    """Ask for an amount in the order's currency."""

    amount = AmountField(label="Amount")

    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        amount = self.fields["amount"]
        assert isinstance(amount, AmountField)
        amount.in_currency(self.step.row.currency)

    def clean_amount(self) -> int:
        """Check the provider's limits. The order's balance is checked under its lock."""
        amount: int = self.cleaned_data["amount"]
        order = self.step.row
        if reason := amounts_of(order.payment_handler).refusal(amount, order.currency):
            raise ValidationError(reason)
        return amount

"""Base classes for action forms. Repeated submissions of a form share one form token."""

from __future__ import annotations

from typing import Any

from django import forms
from django.core.exceptions import ValidationError

from orders.errors import Invalid
from orders.handlers.registry import amounts_of
from orders.ui.forms.claims import validate_form_token
from orders.ui.forms.fields import AmountField


class ActionForm(forms.Form):
    """An action's input. `action` provides the target row and the viewer."""

    intent = forms.CharField(widget=forms.HiddenInput, validators=[validate_form_token])

    def __init__(self, *args: Any, action: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.action = action

    def show_only_if(self, name: str, *, condition: bool) -> None:
        """Hide a field unless `condition` is true.

        The field stays in the form, so that a resubmission has the same fingerprint.
        """
        if not condition:
            self.fields[name].required = False
            self.fields[name].widget = forms.HiddenInput()

    def first_empty_field(self) -> str:
        """Return the name of the first empty required field, or ""."""
        for field in self.visible_fields():
            if field.field.required and not field.value():
                return field.name
        return ""

    def body(self) -> dict[str, Any]:
        """Return the values to fingerprint. Reusing a form token with other values is rejected."""
        return {name: value for name, value in self.cleaned_data.items() if name != "intent"}

    def raw_input(self) -> dict[str, Any]:
        """Return the raw input of the visible fields."""
        visible = [name for name, field in self.fields.items() if not field.widget.is_hidden]
        return {name: self[name].data for name in visible if name in self.data}

    def with_errors(self, error: Invalid) -> ActionForm:
        """Add the validation errors to their fields, and return the form."""
        errors = error.extra_fields.get("errors") or {None: error.detail}
        for name, problems in errors.items():
            self.add_error(name if name in self.fields else None, problems)
        return self


class AmountForm(ActionForm):
    """Ask for an amount in the order's currency."""

    amount = AmountField(label="Amount")

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        amount = self.fields["amount"]
        assert isinstance(amount, AmountField)
        amount.in_currency(self.action.row.currency)

    def clean_amount(self) -> int:
        """Check the provider's limits. The order's balance is checked under its lock."""
        amount: int = self.cleaned_data["amount"]
        order = self.action.row
        if reason := amounts_of(order.payment_handler).limit_error(amount, order.currency):
            raise ValidationError(reason)
        return amount

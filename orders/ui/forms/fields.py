"""Fields that several forms share."""

from __future__ import annotations

from contextlib import suppress
from decimal import Decimal, InvalidOperation
from typing import Any

from django import forms
from django.core.exceptions import ValidationError

from idempotency.fingerprints import MAX_SAFE_INTEGER
from orders.currencies import InvalidAmount, decimal_text, format_amount, read_amount


class AmountField(forms.CharField):
    """An amount in a currency's main unit, typed as a decimal text; its value is in minor units."""

    def __init__(self, **kwargs: Any) -> None:
        attributes = {"inputmode": "decimal", "autocomplete": "off"}
        super().__init__(max_length=30, widget=forms.TextInput(attrs=attributes), **kwargs)
        self.currency = ""

    def in_currency(self, currency: str) -> None:
        """Set the currency in which the text is parsed."""
        self.currency = currency
        self.label = f"{self.label} in {currency.upper()}"

    def clean(self, value: Any) -> Any:
        """Return the amount in minor units, never rounded; None for an empty optional field."""
        text = super().clean(value)
        try:
            return read_amount(text, self.currency) if text else None
        except InvalidAmount as error:
            raise ValidationError(str(error)) from error


def amount_on_button(typed: str, currency: str) -> str:
    """Return an amount as typed, or formatted if it can be read in two ways, such as 12.345."""
    with suppress(InvalidAmount):
        amount = read_amount(typed, currency)
        if not _is_plain(typed, decimal_text(amount, currency)):
            return format_amount(amount, currency)
    return f"{typed} {currency.upper()}"


def _is_plain(typed: str, amount: str) -> bool:
    """Whether a text is an unambiguous amount: digits, and at most one point or comma."""
    try:
        return Decimal(typed.replace(",", ".")) == Decimal(amount)
    except InvalidOperation:
        return False


class AmountSnapshotField(forms.IntegerField):
    """The amount that the form displayed, in minor units, limited to JSON's safe integers."""

    def __init__(self) -> None:
        super().__init__(widget=forms.HiddenInput, min_value=0, max_value=MAX_SAFE_INTEGER)


def reason_field(label: str, help_text: str) -> forms.CharField:
    """Return a required field for a reason."""
    return forms.CharField(
        label=label,
        help_text=help_text,
        max_length=500,
        widget=forms.Textarea(attrs={"rows": 3}),
    )

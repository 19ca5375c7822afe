"""The tracking fields of the forms that ship and correct an order."""

from __future__ import annotations

from typing import Any

from django import forms
from django.core.validators import URLValidator
from django.utils.encoding import iri_to_uri

from orders.base.tracking_links import MAX_URL_LENGTH
from orders.base.typed_text import plain_digits
from orders.fulfilment.shared_numbers import shared_number_warnings
from orders.fulfilment.tracking_numbers import tracking_error, tracking_warning
from orders.ui.forms.action_forms import ActionForm


def _text_field(label: str, max_length: int) -> forms.CharField:
    """Omit `maxlength`, which makes browsers silently truncate pasted text."""
    field = forms.CharField(label=label, required=False, max_length=max_length)
    del field.widget.attrs["maxlength"]
    return field


class LinkField(forms.CharField):
    def clean(self, value: Any) -> str:
        return iri_to_uri(super().clean(value))


def link_field() -> forms.CharField:
    message = "Enter a link that starts with https:// or http://."
    return LinkField(
        label="Tracking link",
        required=False,
        max_length=MAX_URL_LENGTH,
        validators=[URLValidator(schemes=["https", "http"], message=message)],
        widget=forms.URLInput,
        help_text="Optional. Sarvex adds it for carriers such as UPS, FedEx, DHL and Royal Mail.",
    )


class ParcelForm(ActionForm):
    carrier = _text_field("Carrier", 100)
    tracking_number = _text_field("Tracking number", 200)
    tracking_is_correct = forms.BooleanField(label="The tracking number is correct")

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        raw_input = self.data.get("tracking_number", "").strip()
        number, order = raw_input if raw_input != self.stored_number() else "", self.action.row
        shared = shared_number_warnings([(order, plain_digits(number))]).get(order.id)
        warning = shared or tracking_warning(number)
        self.fields["tracking_is_correct"].error_messages = {"required": warning}
        self.show_only_if("tracking_is_correct", condition=bool(warning))

    def stored_number(self) -> str | None:
        """Return the number that needs no second confirmation."""
        number: str | None = self.action.row.tracking_number
        return number

    def clean_tracking_number(self) -> str:
        number: str = self.cleaned_data["tracking_number"]
        if message := tracking_error(number):
            raise forms.ValidationError(message)
        return number

    def clean(self) -> dict[str, Any]:
        """The confirmation is not part of the request's fingerprint."""
        self.cleaned_data.pop("tracking_is_correct", None)
        return self.cleaned_data

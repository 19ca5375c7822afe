"""The form field for an email address."""

from __future__ import annotations

from typing import Any

from django import forms

from orders.base.emails import validate_email


class EmailField(forms.EmailField):
    """Validates with `orders.base.emails` instead of Django's pattern."""

    default_validators = [validate_email]

    def __init__(self, **options: Any) -> None:
        # A browser rewrites the domain in an `email` input to Punycode, some with IDNA 2003.
        widget = forms.TextInput(
            {"inputmode": "email", "autocapitalize": "none", "spellcheck": "false"}
        )
        super().__init__(**{"max_length": 254, "widget": widget, **options})

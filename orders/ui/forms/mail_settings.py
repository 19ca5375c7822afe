"""The forms for a merchant's emails and receipts, shared by its settings and the back office."""

from __future__ import annotations

from typing import Any

from django import forms

from orders.merchants.merchants import validate_lines, validate_one_line
from orders.merchants.set_merchant import BUYER_UPDATES, NEW_ORDER_EMAILS, RECEIPTS, SWITCHES
from orders.models import Merchant
from orders.ui.forms.edit_forms import EditForm
from orders.ui.forms.email_field import EmailField

ON_OFF = [("on", "On"), ("off", "Off")]


class LinesField(forms.CharField):
    def to_python(self, value: Any) -> str:
        return (super().to_python(value) or "").replace("\r\n", "\n")


class ReceiptsForm(forms.Form):
    support_email = EmailField(
        label="Support email",
        required=False,
        help_text="Shown on receipts. Buyers' replies go to this address.",
    )
    seller_address = LinesField(
        label="Business name and address",
        required=False,
        max_length=500,
        validators=[validate_lines],
        widget=forms.Textarea({"rows": 4}),
        help_text="Your legal name and address, as they should appear on receipts.",
    )
    tax_number = forms.CharField(
        label="Tax number",
        required=False,
        max_length=100,
        validators=[validate_one_line],
        help_text="Such as your VAT or GST number. Shown on receipts.",
    )
    receipts = forms.ChoiceField(
        label="Send receipts",
        choices=[("manual", "Only on request"), ("automatic", "When a payment is captured")],
        help_text="Automatic receipts go to buyers who gave an email address, once per order.",
    )


class EmailsForm(EditForm):
    buyer_updates = forms.ChoiceField(
        label="Email buyers about parcels, refunds and requests",
        choices=ON_OFF,
        help_text=(
            "Sarvex skips the emails that WooCommerce sends. If another system of yours emails"
            " buyers, turn this and automatic receipts off."
        ),
    )
    new_order_emails = forms.ChoiceField(
        label="Email managers about each new order",
        choices=ON_OFF,
        help_text="Managers always get email about requests, disputes and payment problems.",
    )


def mail_settings(merchant: Merchant) -> dict[str, str]:
    """Return the current value of each field of both forms."""
    values = {
        "support_email": merchant.support_email,
        "seller_address": merchant.seller_address,
        "tax_number": merchant.tax_number,
    }
    for name in (RECEIPTS, BUYER_UPDATES, NEW_ORDER_EMAILS):
        field, choices = SWITCHES[name]
        values[name] = choices[getattr(merchant, field)]
    return values

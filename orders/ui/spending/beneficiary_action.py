"""The action form that saves a beneficiary."""

from __future__ import annotations

from typing import Any

from django import forms
from django.core.exceptions import ValidationError
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.base.actor_names import has_invisible_chars, is_one_line
from orders.handlers.registry import label_of
from orders.payouts.create_beneficiary import (
    ROUTE,
    BeneficiaryDetails,
    create_beneficiary,
    payout_handlers,
)
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.email_field import EmailField
from orders.ui.spending.actions import CreateAction


class BeneficiaryForm(ActionForm):
    """The fields of `BeneficiaryDetails`."""

    name = forms.CharField(max_length=200)
    handler = forms.ChoiceField(label="Provider")
    destination = forms.CharField(
        max_length=255,
        required=False,
        widget=forms.TextInput({"autocomplete": "off", "spellcheck": "false"}),
        help_text="Stripe: a connected account's ID (acct_…), or empty to create an account."
        " PayPal: an email address, phone number or PayPal ID. It cannot be changed later.",
    )
    email = EmailField(
        label="Email (optional)",
        required=False,
        help_text="For a new account only. Its owner can renew an expired onboarding link.",
    )
    country = forms.RegexField(
        r"^[A-Za-z]{2}\Z",
        strip=True,
        label="Country (optional)",
        required=False,
        help_text="For a new account only. The default is the country of your own account.",
        error_messages={"invalid": "Enter a two-letter country code, such as US."},
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        field: Any = self.fields["handler"]
        field.choices = [
            (name, label_of(name)) for name in payout_handlers(self.action.merchant_id)
        ]

    def clean_name(self) -> str:
        name = " ".join(self.cleaned_data["name"].split())
        if not is_one_line(name) or has_invisible_chars(name):
            raise ValidationError("Remove the invisible characters.")
        return name

    def clean_country(self) -> str:
        return str(self.cleaned_data["country"]).upper()


class CreateBeneficiary(CreateAction):
    name, route, list_name = "create-beneficiary", ROUTE, "beneficiaries"
    title, submit_label = "New beneficiary", "Save the beneficiary"
    form_class = BeneficiaryForm
    effects = ["An agent can pay a beneficiary only under a mandate that lists it."]
    success_message = "The beneficiary is saved."

    def get_violations(self) -> list[str]:
        if payout_handlers(self.row.id):
            return []
        return ["Payouts need Stripe or PayPal. Ask an administrator to configure one of them."]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        fields = {name: value for name, value in form_data.items() if name != "intent"}
        details = BeneficiaryDetails(**fields)
        return create_beneficiary(claim=claim, details=details, now=timezone.now())

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return "The account may have been created. Sarvex is checking; do not create it again."

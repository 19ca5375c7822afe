"""Request bodies for beneficiaries and payouts."""

from __future__ import annotations

from typing import Any

from rest_framework import serializers

from orders.api.validation.inputs import (
    Amount,
    Email,
    Matching,
    ReturnUrl,
    StrictSerializer,
    Text,
    validated,
)
from orders.base.actor_names import has_invisible_chars, is_one_line
from orders.payouts.create_beneficiary import BeneficiaryDetails, checked_destination

RETURN_URL = (
    "Where the recipient goes after onboarding, or when the link has expired. Defaults to a page of"
    " this server."
)


class Line(Text):
    """Text without invisible differences, so two values that look the same are the same."""

    def to_internal_value(self, data: Any) -> str:
        text = super().to_internal_value(data)
        if not is_one_line(text) or has_invisible_chars(text):
            message = "Must be one line of visible text, without spaces around it."
            raise serializers.ValidationError(message)
        return text


class BeneficiaryInput(StrictSerializer):
    """A recipient of payouts."""

    handler = Text(max_length=40, help_text="`stripe` or `paypal`.")
    name = Line(max_length=200)
    destination = Text(
        required=False,
        max_length=255,
        help_text=(
            "A Stripe connected account's id, or a PayPal email address, phone number or id. Omit"
            " it to create a Stripe account."
        ),
    )
    email = Email(
        required=False,
        max_length=254,
        help_text="For a new account only. Its owner can renew an expired onboarding link.",
    )
    country = Matching(
        r"[A-Z]{2}",
        "Must be an ISO 3166-1 alpha-2 code, such as US.",
        required=False,
        max_length=2,
        help_text="For a new account only. Defaults to the country of the merchant's account.",
    )
    return_url = ReturnUrl(required=False, max_length=2000, help_text=RETURN_URL)


class OnboardingLinkInput(StrictSerializer):
    """Options for an onboarding link."""

    return_url = ReturnUrl(required=False, max_length=2000, help_text=RETURN_URL)


class ExecutionInput(StrictSerializer):
    """A payout under a mandate."""

    beneficiary = Line(max_length=40, help_text="The id of a beneficiary that the mandate lists.")
    amount = Amount(min_value=1, help_text="In minor units of the mandate's currency.")
    reference = Line(
        max_length=255,
        help_text=(
            "What is being paid, such as an invoice number. A beneficiary is paid at most once for"
            " each reference. For the same destination and amount, case, spaces and punctuation"
            " are ignored. The recipient may see it."
        ),
    )


def beneficiary_details(body: Any) -> BeneficiaryDetails:
    """Validate a body that creates a beneficiary, as far as that needs no query."""
    fields = validated(BeneficiaryInput, body)
    details = BeneficiaryDetails(**{name: fields[name] for name in fields if name != "return_url"})
    checked_destination(details)
    return details

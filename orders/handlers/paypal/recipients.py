"""A payout's destination: an email address, a phone number or a PayPal ID."""

from __future__ import annotations

import re

import phonenumbers
from django.core.exceptions import ValidationError
from phonenumbers import PhoneNumberFormat, ValidationResult

from orders.base.emails import validate_email
from orders.handlers.payouts import InvalidDestination

MAX_EMAIL_LENGTH = 127
# The library would also read letters as keypad digits, and drop an extension or other text.
PHONE_CHARACTERS = re.compile(r"[0-9+ ().-]+")
# At least one letter, so that a phone number without its plus sign is never taken for an ID.
PAYPAL_ID = re.compile(r"(?=.*[A-Z])[A-Z0-9]{13}")


def clean(destination: str) -> str:
    """Return the canonical form, or raise `InvalidDestination`."""
    destination = destination.strip()
    if "@" in destination:
        return _clean_email(destination)
    if PAYPAL_ID.fullmatch(destination):
        return destination
    if phone := _clean_phone(destination):
        return phone
    raise InvalidDestination(
        "A PayPal recipient is an email address, a phone number with its country code"
        " (+14085551234), or a PayPal ID of 13 capital letters and digits."
    )


def type_of(destination: str) -> str:
    """Return PayPal's `recipient_type` for a canonical destination."""
    if "@" in destination:
        return "EMAIL"
    return "PHONE" if destination.startswith("+") else "PAYPAL_ID"


def from_receiver(recipient_type: str, receiver: str) -> str:
    """Return the destination of an item, whose `receiver` PayPal may have reformatted."""
    if recipient_type == "PHONE":
        return "+" + phonenumbers.normalize_digits_only(receiver)
    return receiver.lower() if "@" in receiver else receiver


def _clean_phone(text: str) -> str:
    """Return an international number in E.164, or "" if no number of its country has its length."""
    if not PHONE_CHARACTERS.fullmatch(text) or not text.lstrip("( ").startswith("+"):
        return ""
    try:
        number = phonenumbers.parse(text)
    except phonenumbers.NumberParseException:
        return ""
    if phonenumbers.is_possible_number_with_reason(number) != ValidationResult.IS_POSSIBLE:
        return ""
    return phonenumbers.format_number(number, PhoneNumberFormat.E164)


def _clean_email(address: str) -> str:
    try:
        validate_email(address)
    except ValidationError:
        raise InvalidDestination("The email address is not valid.") from None
    if not address.isascii() or len(address) > MAX_EMAIL_LENGTH:
        raise InvalidDestination(
            f"PayPal takes email addresses of up to {MAX_EMAIL_LENGTH} ASCII characters."
        )
    return address.lower()

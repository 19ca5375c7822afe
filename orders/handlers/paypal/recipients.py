"""A payout's destination: an email address, a phone number or a PayPal ID."""

from __future__ import annotations

import re

from django.core.exceptions import ValidationError

from orders.base.emails import validate_email
from orders.handlers.payouts import InvalidDestination

MAX_EMAIL_LENGTH = 127
PHONE = re.compile(r"\+[1-9][0-9]{6,14}")
PHONE_PUNCTUATION = re.compile(r"[ ().-]")
# At least one letter, so that a phone number without its plus sign is never taken for an ID.
PAYPAL_ID = re.compile(r"(?=.*[A-Z])[A-Z0-9]{13}")


def clean(destination: str) -> str:
    """Return the canonical form, or raise `InvalidDestination`."""
    destination = destination.strip()
    if "@" in destination:
        return _clean_email(destination)
    if PAYPAL_ID.fullmatch(destination):
        return destination
    # In "+44 (0)20 ...", the zero is dialled only within the country.
    phone = PHONE_PUNCTUATION.sub("", destination.replace("(0)", ""))
    if PHONE.fullmatch(phone):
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
        return "+" + re.sub("[^0-9]", "", receiver)
    return receiver.lower() if "@" in receiver else receiver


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

"""Expressions that identify a buyer: email, name, street and phone number.

They apply only built-in functions to the row's own JSON, so they can be indexed without an
extension. Their literals are inlined because PostgreSQL uses an expression index only if the
query's expression matches it exactly.
"""

from __future__ import annotations

from django.db.models import Field, Func, TextField
from django.db.models.expressions import Combinable
from django.db.models.functions import Coalesce


class BuyerEmail(Func):
    """The buyer's email in lower case; NULL if there is none."""

    template = "(lower(%(expressions)s ->> 'email'))"
    output_field: Field = TextField()


class RequestedBuyerEmail(Func):
    """The buyer's email from a payment request, in lower case; NULL if there is none."""

    template = "(lower(%(expressions)s -> 'buyer' ->> 'email'))"
    output_field: Field = TextField()


class PostalArea(Func):
    """The start of an address's postal code, in upper case and without spaces; or empty."""

    template = "left(upper(replace(coalesce(%(expressions)s ->> 'postal_code', ''), ' ', '')), 5)"
    output_field: Field = TextField()


class PayingAccount(Func):
    """The id of the signed-in buyer who made a payment request; NULL for any other request."""

    template = "(%(expressions)s ->> 'account')"
    output_field: Field = TextField()


class NormalisedText(Func):
    """A field of a JSON object in lower case, without accents, spaces and punctuation."""

    template = (
        "nullif(regexp_replace(lower(normalize(%(expressions)s ->> '%(name)s', NFKD)),"
        r" '[[:space:][:punct:]\u0300-\u036f\u2010-\u2019]', '', 'g'), '')"
    )
    output_field: Field = TextField()


class PhoneDigits(Func):
    """The last eight digits, which the national and international forms of a number share.

    NULL for a shorter number, and for a placeholder such as 000 0000 0000.
    """

    template = (
        "substring(regexp_replace(%(expressions)s ->> 'phone', '[^0-9]', '', 'g')"
        " from '(?!0{8}|1{8}|9{8})[0-9]{8}$')"
    )
    output_field: Field = TextField()


def street_key(address: Combinable | str) -> Func:
    """Return the first line of a shipping address, normalised for comparison."""
    return NormalisedText(address, name="line1")


def name_key(buyer: Combinable | str, address: Combinable | str) -> Func:
    """Return the buyer's normalised name, or else the recipient's, or else the street."""
    return Coalesce(
        NormalisedText(buyer, name="name"),
        NormalisedText(address, name="name"),
        street_key(address),
    )


def phone_key(buyer: Combinable | str, address: Combinable | str) -> Func:
    """Return the end of the buyer's phone number, or else of the recipient's."""
    return Coalesce(PhoneDigits(buyer), PhoneDigits(address))

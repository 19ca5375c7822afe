"""Read and write a budget's monthly limit and terms in the buyer's locale."""

from __future__ import annotations

import re

from babel.numbers import get_decimal_symbol, get_group_symbol
from django.core import signing
from django.utils.translation import gettext as _

from orders.base.locales import active_formats, active_locale, use_locale
from orders.base.typed_text import plain_digits
from orders.buyers.consents import wording_of
from orders.currencies import (
    MAX_AMOUNT,
    InvalidAmount,
    decimal_text,
    format_amount,
    get_currency,
    read_amount,
)
from orders.models import Connection, Merchant

_NO_CENTS = re.compile(r"(?<=\d)[.,][-–—]{1,2}(?!\d)")  # as in "100,-"
_ONE_SEPARATOR = re.compile(r"\D*[1-9]\d{0,2}([.,])\d{3}\D*")


def limit_text(amount: int, currency: str) -> str:
    """Return a field's value, such as `1000,50` in German."""
    return decimal_text(amount, currency).translate(_separators())


def agreed_limit(amount: int, currency: str) -> str:
    """Return the limit with the currency code that follows its field, such as `1.000,50 EUR`."""
    return format_amount(amount, currency).translate(_separators())


def read_monthly_limit(text: str, currency: str) -> int:
    """Parse a typed limit into minor units. Raises `InvalidAmount` with a translated message."""
    row, text = get_currency(currency), _NO_CENTS.sub("", plain_digits(text))
    example = limit_text(1234 * 10**row.exponent, currency)
    unreadable = InvalidAmount(
        _("Write the amount in %(currency)s in digits, such as %(example)s.")
        % {"currency": currency.upper(), "example": example}
    )
    if match := _ONE_SEPARATOR.fullmatch(text):
        if match[1] != _separators()[ord(".")]:
            text = text[: match.start(1)] + text[match.end(1) :]
        elif match[1] == "," and row.decimals != 3:
            raise unreadable  # one zero too many in "100,000" must not grant a thousand times more
    try:
        return read_amount(text, currency)
    except InvalidAmount as error:
        raise unreadable from error


def shown_terms(connection: Connection, merchant: Merchant, text: str) -> tuple[list[str], str]:
    """Return the wording before and after the limit's field, and a signed copy for the form.

    The language or a name may change before the form is sent.
    """
    wording = wording_of(connection, merchant, "\0", text)  # no name can contain NUL
    signed = _signer(connection).sign_object([active_locale(), wording], compress=True)
    return wording.split("\0"), signed


def read_terms(connection: Connection, signed: str, typed: str, currency: str) -> tuple[int, str]:
    """Return the limit and the wording, both in the locale that the page had.

    Raises:
        BadSignature, InvalidAmount
    """
    locale, wording = _signer(connection).unsign_object(signed)
    with use_locale(locale):
        try:
            limit = read_monthly_limit(typed, currency)
        except InvalidAmount as error:
            advice = _("Check the monthly limit.")
            raise InvalidAmount(f"{advice} {error}") from error
        if limit < 1:
            raise InvalidAmount(_("The monthly limit is too low."))
        if limit > MAX_AMOUNT:
            raise InvalidAmount(_("The monthly limit is too high."))
        return limit, wording.replace("\0", agreed_limit(limit, currency))


def _signer(connection: Connection) -> signing.Signer:
    return signing.Signer(salt=f"sarvex.consent-wording:{connection.id}")


def _separators() -> dict[int, str]:
    formats = active_formats() or "en"
    return {ord("."): get_decimal_symbol(formats), ord(","): get_group_symbol(formats)}

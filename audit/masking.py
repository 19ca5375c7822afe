"""Redact secrets, card numbers, personal data and database rows from text, values and errors.

Logs, stored errors and a process's exit output pass through here. Patterns find recognisable
secrets in any text. Data without a pattern, such as a buyer's name, is removed by dropping the text
that could quote it. A database error keeps only its first line, which names the constraint but not
the row. An error about a value keeps everything but the value.
"""

from __future__ import annotations

import re
import traceback
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any

import psycopg
from django.core.exceptions import ValidationError
from django.db import utils as django_errors

MASKED = "[masked]"
MIN_CARD_DIGITS = 13  # digits
_TOKEN = re.compile(
    r"(svx_[a-z]+_[0-9a-f]{8})_[A-Za-z0-9_-]+"
    r"|(svx_(?:access|refresh)_)[A-Za-z0-9_-]+"
    r"|\b((?:sk|rk|pk|ek)_(?:test_|live_)?|whsec_|pm_|tok_|ctoken_|spt_)[A-Za-z0-9_+/=*-]{6,}"
    r"|(_secret_)[A-Za-z0-9]+(?:/return\?[^\s\"']*)?"  # with a challenge's result
    r"|\b(shp(?:at|ca|pa|ss|ua)_|token(?:cc|usbankacct)_)[A-Za-z0-9_]{6,}"  # Shopify, Braintree
)
_FERNET_TOKEN = re.compile(r"\b(gAAAAA)[A-Za-z0-9_=-]{20,}")
# PayPal's access tokens and Adyen's API keys; the latter contain any punctuation.
_LONG_KEY = re.compile(r"\b(A21A|AQE)[A-Za-z0-9_+/=-]{40,}\S*")
_NAMED_SECRET = re.compile(
    r"(://[^/\s:@]{0,64}:)[^\s/@]{1,256}(?=@)"
    r"|(\b(?:authorization|cookie)[\"']?\s?[:=]\s?[\"']?(?:bearer\s|basic\s)?)[^\r\n\"']+"
    r"|(\bbearer\s)[^\s\"']+"
    r"|(\b(?:(?:[a-z]{1,20}_){0,3}(?:password|secret|token)|passwd|sessionid|csrftoken"
    r"|(?:[a-z]{1,20}_){0,2}(?:secret|api|private|hmac)[_-]?key|xapikey|bt_signature)"
    r"[\"']?\s?[:=]\s?[\"']?)[^\s\"'&,;)}\]]+",
    re.IGNORECASE,
)
_EMAIL = re.compile(r"[\w.%+-]{1,64}(?:@|%40)[\w-]{1,63}(?:\.[\w-]{1,63})+")
_CARD = re.compile(r"(?<![A-Za-z0-9_])\d(?:[ -]?\d){12,18}(?![A-Za-z0-9_])")
# Error details, for when only the message is available. PostgreSQL quotes rows, parameters and
# statements, and SDKs quote responses. These can contain anything, so the rest of the text is
# dropped.
_ERROR_DETAILS = re.compile(
    r"(?:Failing row contains|Key \([^()]{1,200}\)=\("
    r"|Invalid response (?:body|object) from API:"  # Stripe's SDK appends the whole response
    r"|invalid input (?:syntax|value) for [^:]{1,80}:"
    r"|(?<![A-Z])(?:DETAIL|CONTEXT|QUERY|STATEMENT|LINE \d{1,6}):\s).*",
    re.DOTALL,
)
_QUOTED = re.compile(r"[\"'“‘].*[\"'”’]", re.DOTALL)
# Fields that hold personal data or credentials.
_PRIVATE_FIELD = re.compile(
    r"(?i).*(?:password|secret|cookie|authorization|sessionid|session_key|csrf)"
    r"|.*(?:access[_-]token|(?:private|hmac)_key|x-api-key)|api_key|buyer|email|phone|company|line1|line2|.*billing.*|shipping_address"
    r"|browser|holder_?name"
)
_DATABASE_ERRORS = (psycopg.Error, django_errors.Error)
# Errors whose messages quote the invalid value.
_VALUE_ERRORS = (psycopg.DataError, django_errors.DataError, ValidationError, ValueError)


def mask(text: str) -> str:
    """Return the text without keys, tokens, cookies, cards, e-mail addresses and database rows."""
    if " " in text or ":" in text:
        text = _ERROR_DETAILS.sub("[details]", text)
    if "_" in text:
        text = _TOKEN.sub(_keep_prefix, text)
    if "gAAAAA" in text:
        text = _FERNET_TOKEN.sub(_keep_prefix, text)
    if "A21A" in text or "AQE" in text:
        text = _LONG_KEY.sub(_keep_prefix, text)
    if ":" in text or "=" in text or " " in text:
        text = _NAMED_SECRET.sub(_keep_prefix, text)
    if "@" in text or "%40" in text:
        text = mask_emails(text)
    if len(text) < MIN_CARD_DIGITS:
        return text
    return _CARD.sub(lambda match: "[card]" if passes_luhn_check(match[0]) else match[0], text)


def mask_emails(text: str) -> str:
    return _EMAIL.sub("[email]", text)


def _keep_prefix(match: re.Match[str]) -> str:
    """Mask a secret, but keep the prefix that shows its type."""
    return next(filter(None, match.groups()), "") + MASKED


def masked(value: Any) -> Any:
    """Mask a value recursively for output. Objects of other types become strings."""
    if value is None or isinstance(value, bool | float):
        return value
    if isinstance(value, str):
        return mask(value)
    if isinstance(value, int):
        return "[card]" if value > 10**12 and passes_luhn_check(str(value)) else value
    if isinstance(value, BaseException):
        return error_line(value)
    if isinstance(value, Mapping):
        fields = ((_classify_field(str(name)), inner) for name, inner in value.items())
        return {name: MASKED if private else masked(inner) for (name, private), inner in fields}
    if isinstance(value, list | tuple | set | frozenset):
        return [masked(inner) for inner in value]
    return mask(repr(value))


@lru_cache(maxsize=1024)
def _classify_field(name: str) -> tuple[str, bool]:
    """Return a field's masked name, and whether its value is sensitive."""
    return mask(name), _PRIVATE_FIELD.fullmatch(name) is not None


def error_line(error: BaseException) -> str:
    """Return an error's type and its masked message."""
    kind = type(error)
    name = (
        kind.__qualname__
        if kind.__module__ == "builtins"
        else f"{kind.__module__}.{kind.__qualname__}"
    )
    text = _masked_message(error)
    return f"{name}: {text}" if text else name


def error_report(error: BaseException) -> str:
    """Return the masked tracebacks of an error and its causes, oldest first.

    Frames show their file, line and function, never the values of their variables.
    """
    return "\n".join(reversed(list(_reports(error, set()))))


def _reports(error: BaseException | None, visited: set[int]) -> Iterator[str]:
    while error is not None and id(error) not in visited:
        visited.add(id(error))
        inner = [
            report
            for sub_error in (error.exceptions if isinstance(error, BaseExceptionGroup) else ())
            for report in _reports(sub_error, visited)
        ]
        frames = mask("".join(traceback.format_tb(error.__traceback__)))
        yield "\n".join([f"{frames}{error_line(error)}", *inner])
        error = error.__cause__ or (None if error.__suppress_context__ else error.__context__)


def _masked_message(error: BaseException) -> str:
    try:
        text = str(error)
    except Exception:  # noqa: BLE001 (an error whose __str__ fails is still reported)
        return ""
    if isinstance(error, _DATABASE_ERRORS):
        text = text.partition("\n")[0]
    if isinstance(error, _VALUE_ERRORS) and not isinstance(error, UnicodeError):
        text = _QUOTED.sub("[value]", text)
    return mask(text)


def passes_luhn_check(text: str) -> bool:
    """Whether the digits have a card number's length and checksum (ISO/IEC 7812)."""
    digits = [int(digit) for digit in reversed(text) if digit.isdigit()]
    doubled = (sum(divmod(2 * digit, 10)) for digit in digits[1::2])
    return 13 <= len(digits) <= 19 and (sum(digits[::2]) + sum(doubled)) % 10 == 0

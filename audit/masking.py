"""What may be written of a text, a value or an error: no secrets, no cards, no buyers, no rows.

Logs, stored errors and what a process prints when it ends pass through here. Patterns find what
looks like a secret in any text. What has no look of its own, as a buyer's name, is kept out by not
writing the texts that quote it: of a database error its first line, which names the rule and not
the row, and of an error about a value everything but the value.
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
SHORTEST_CARD = 13  # digits
_TOKEN = re.compile(
    r"(svx_[a-z]+_[0-9a-f]{8})_[A-Za-z0-9_-]+"
    r"|\b((?:sk|rk|pk|ek)_(?:test_|live_)?|whsec_|pm_|tok_|spt_)[A-Za-z0-9_+/=*-]{6,}"
    r"|(_secret_)[A-Za-z0-9]+"
    r"|\b(shp(?:at|ca|pa|ss|ua)_|token(?:cc|usbankacct)_)[A-Za-z0-9_]{6,}"  # Shopify, Braintree
)
_SEALED = re.compile(r"\b(gAAAAA)[A-Za-z0-9_=-]{20,}")  # by Fernet
# PayPal's access tokens and Adyen's API keys; the latter contain any punctuation.
_LONG_KEY = re.compile(r"\b(A21A|AQE)[A-Za-z0-9_+/=-]{40,}\S*")
_NAMED = re.compile(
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
# What PostgreSQL adds to its first line, where only the text of an error is left. It quotes rows,
# parameters and statements, and others quote answers, in which anything may stand; the text ends.
_ROWS = re.compile(
    r"(?:Failing row contains|Key \([^()]{1,200}\)=\("
    r"|Invalid response (?:body|object) from API:"  # Stripe's SDK goes on with all of it
    r"|invalid input (?:syntax|value) for [^:]{1,80}:"
    r"|(?<![A-Z])(?:DETAIL|CONTEXT|QUERY|STATEMENT|LINE \d{1,6}):\s).*",
    re.DOTALL,
)
_QUOTED = re.compile(r"[\"'“‘].*[\"'”’]", re.DOTALL)
# Members of a mapping whose values say who somebody is, or let somebody in.
_PRIVATE_MEMBER = re.compile(
    r"(?i).*(?:password|secret|cookie|authorization|sessionid|session_key|csrf)"
    r"|.*(?:access[_-]token|(?:private|hmac)_key|x-api-key)|api_key|buyer|email|phone|line1|line2|.*billing.*|shipping_address"
)
_DATABASE_ERRORS = (psycopg.Error, django_errors.Error)
# Errors that quote the value which they are about.
_ABOUT_A_VALUE = (psycopg.DataError, django_errors.DataError, ValidationError, ValueError)


def mask(text: str) -> str:
    """Return the text without keys, tokens, cookies, cards, e-mail addresses and database rows."""
    if " " in text or ":" in text:
        text = _ROWS.sub("[details]", text)
    if "_" in text:
        text = _TOKEN.sub(_only_begun, text)
    if "gAAAAA" in text:
        text = _SEALED.sub(_only_begun, text)
    if "A21A" in text or "AQE" in text:
        text = _LONG_KEY.sub(_only_begun, text)
    if ":" in text or "=" in text or " " in text:
        text = _NAMED.sub(_only_begun, text)
    if "@" in text or "%40" in text:
        text = mask_emails(text)
    if len(text) < SHORTEST_CARD:
        return text
    return _CARD.sub(lambda match: "[card]" if passes_luhn_check(match[0]) else match[0], text)


def mask_emails(text: str) -> str:
    return _EMAIL.sub("[email]", text)


def _only_begun(match: re.Match[str]) -> str:
    """Leave what says which kind of secret it was."""
    return next(filter(None, match.groups()), "") + MASKED


def masked(value: Any) -> Any:
    """Return a value that is about to be written, masked to its bottom; objects become texts."""
    if value is None or isinstance(value, bool | float):
        return value
    if isinstance(value, str):
        return mask(value)
    if isinstance(value, int):
        return "[card]" if value > 10**12 and passes_luhn_check(str(value)) else value
    if isinstance(value, BaseException):
        return error_line(value)
    if isinstance(value, Mapping):
        members = ((_member(str(name)), inner) for name, inner in value.items())
        return {name: MASKED if private else masked(inner) for (name, private), inner in members}
    if isinstance(value, list | tuple | set | frozenset):
        return [masked(inner) for inner in value]
    return mask(repr(value))


@lru_cache(maxsize=1024)
def _member(name: str) -> tuple[str, bool]:
    """Return a member's masked name, and whether its value is nobody's business."""
    return mask(name), _PRIVATE_MEMBER.fullmatch(name) is not None


def error_line(error: BaseException) -> str:
    """Return an error's kind and what may be written of its text."""
    kind = type(error)
    name = (
        kind.__qualname__
        if kind.__module__ == "builtins"
        else f"{kind.__module__}.{kind.__qualname__}"
    )
    text = _text(error)
    return f"{name}: {text}" if text else name


def error_report(error: BaseException) -> str:
    """Return the tracebacks of an error and of everything that it came from, oldest first.

    Frames show their file, line and function, never the values of their variables.
    """
    return "\n".join(reversed(list(_reports(error, set()))))


def _reports(error: BaseException | None, seen: set[int]) -> Iterator[str]:
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        inner = [
            report
            for member in (error.exceptions if isinstance(error, BaseExceptionGroup) else ())
            for report in _reports(member, seen)
        ]
        frames = mask("".join(traceback.format_tb(error.__traceback__)))
        yield "\n".join([f"{frames}{error_line(error)}", *inner])
        error = error.__cause__ or (None if error.__suppress_context__ else error.__context__)


def _text(error: BaseException) -> str:
    try:
        text = str(error)
    except Exception:  # noqa: BLE001 (an error that cannot tell its own text is still reported)
        return ""
    if isinstance(error, _DATABASE_ERRORS):
        text = text.partition("\n")[0]
    if isinstance(error, _ABOUT_A_VALUE) and not isinstance(error, UnicodeError):
        text = _QUOTED.sub("[value]", text)
    return mask(text)


def passes_luhn_check(text: str) -> bool:
    """Whether digits pass the check that every card number passes (ISO/IEC 7812)."""
    digits = [int(digit) for digit in reversed(text) if digit.isdigit()]
    doubled = (sum(divmod(2 * digit, 10)) for digit in digits[1::2])
    return 13 <= len(digits) <= 19 and (sum(digits[::2]) + sum(doubled)) % 10 == 0

"""What makes two requests the same request."""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import sha256
from typing import Any

import orjson
import rfc8785

MOST_EXACT = 2**53 - 1  # the largest integer that every JSON reader reads alike
_SCALARS = frozenset({str, int, bool, type(None)})


class Uncanonical(ValueError):
    """The body holds something for which RFC 8785 knows no single spelling, or is too deep."""


def fingerprint(*, method: str, route: str, path: Mapping[str, str], actor: str, body: Any) -> str:
    """Return the hex SHA-256 of what a request means, whatever way it is spelt.

    Member order, white space and escapes of the JSON body do not count (RFC 8785); text is
    compared code point by code point, so two Unicode normal forms are two texts.

    Raises:
        Uncanonical: the body holds a number or a text that JSON readers disagree about, or is
            nested deeper than it can be read.
    """
    try:
        return sha256(_canonical([method, route, dict(path), actor, body])).hexdigest()
    except (rfc8785.CanonicalizationError, UnicodeEncodeError, RecursionError) as error:
        raise Uncanonical(str(error)) from error


def _canonical(value: Any) -> bytes:
    """Return the RFC 8785 form, with the much faster orjson where it writes the same bytes."""
    try:
        text = orjson.dumps(value, option=orjson.OPT_SORT_KEYS | orjson.OPT_STRICT_INTEGER)
    except orjson.JSONEncodeError:
        return rfc8785.dumps(value)
    return text if _is_plain(value) else rfc8785.dumps(value)


def _is_plain(value: Any) -> bool:
    """Whether a value has only ASCII field names and no floats.

    RFC 8785 sorts names by UTF-16 code units and formats floats as ECMAScript does.
    """
    pending = [value]
    for each in pending:
        kind = type(each)
        if kind is dict:
            if not "".join(each).isascii():
                return False
            pending += each.values()
        elif kind is list:
            pending += each
        elif kind not in _SCALARS:
            return False
    return True

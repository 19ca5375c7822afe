"""Request fingerprints, which distinguish a retry from a different request."""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import sha256
from typing import Any

import orjson
import rfc8785

MAX_SAFE_INTEGER = 2**53 - 1  # the largest integer that all JSON parsers read exactly
_SCALARS = frozenset({str, int, bool, type(None)})


class FingerprintError(ValueError):
    """The body has no canonical form under RFC 8785, or is nested too deeply."""


def fingerprint(*, method: str, route: str, path: Mapping[str, str], actor: str, body: Any) -> str:
    """Return the hex SHA-256 of the request's canonical form.

    Field order, whitespace and escapes in the JSON body are ignored (RFC 8785). Strings are
    compared by code point, without Unicode normalisation.

    Raises:
        FingerprintError: the body has a number or string that JSON parsers read differently, or is
            nested too deeply.
    """
    try:
        return sha256(_canonical([method, route, dict(path), actor, body])).hexdigest()
    except (rfc8785.CanonicalizationError, UnicodeEncodeError, RecursionError) as error:
        raise FingerprintError(str(error)) from error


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
    for node in pending:
        kind = type(node)
        if kind is dict:
            if not "".join(node).isascii():
                return False
            pending += node.values()
        elif kind is list:
            pending += node
        elif kind not in _SCALARS:
            return False
    return True

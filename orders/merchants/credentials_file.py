"""Parse credentials from JSON. No error quotes the input."""

from __future__ import annotations

import json

MAX_BYTES = 64 * 1024


class UnreadableCredentials(Exception):
    """The input is not one JSON object."""


def parse_credentials(raw: bytes) -> dict[str, object]:
    """Return the fields of a JSON object. Raises `UnreadableCredentials`."""
    if len(raw) > MAX_BYTES:
        raise UnreadableCredentials(f"the input is larger than {MAX_BYTES // 1024} KiB")
    if not raw.strip():
        raise UnreadableCredentials("the input is empty; pipe in a JSON object")
    try:
        document = json.loads(_decode(raw), object_pairs_hook=_without_duplicates)
    except json.JSONDecodeError as error:
        where = f"line {error.lineno}, column {error.colno}"
        raise UnreadableCredentials(f"the input is not valid JSON ({where}: {error.msg})") from None
    except ValueError, RecursionError:
        document = None
    if not isinstance(document, dict):
        raise UnreadableCredentials('the input must be one JSON object: {"field": "value"}')
    return document


def _decode(raw: bytes) -> str:
    """Also accept a byte order mark and UTF-16, which Windows tools write."""
    try:
        return raw.decode(json.detect_encoding(raw))
    except UnicodeDecodeError:
        raise UnreadableCredentials("the input is not valid UTF-8 or UTF-16") from None


def _without_duplicates(pairs: list[tuple[str, object]]) -> dict[str, object]:
    fields = dict(pairs)
    if len(fields) < len(pairs):
        raise UnreadableCredentials("the input contains a field twice")
    return fields

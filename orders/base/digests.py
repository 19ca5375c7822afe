"""Encode values for idempotency keys and stored digests, the same way in every release.

The format is Python's literal syntax. `tests/orders/test_stored_digests.py` pins the results.
"""

from __future__ import annotations

from dataclasses import is_dataclass
from hashlib import sha256


class Record:
    """Named values. The names are part of the stored format, so they must not follow a rename."""

    def __init__(self, label: str, fields: dict[str, object]) -> None:
        self.label, self.fields = label, fields


def encode(value: object) -> str:
    """Raises `TypeError` for an object whose text would depend on its class's names."""
    match value:
        case Record():
            fields = (f"{name}={encode(field)}" for name, field in value.fields.items())
            return f"{value.label}({', '.join(fields)})"
        case dict():
            pairs = (f"{encode(key)}: {encode(item)}" for key, item in value.items())
            return f"{{{', '.join(pairs)}}}"
        case list():
            return f"[{', '.join(map(encode, value))}]"
        case tuple():
            return f"({', '.join(map(encode, value))}{',' if len(value) == 1 else ''})"
    if is_dataclass(value):
        raise TypeError(f"Encode the fields of {type(value).__name__} as a Record.")
    return repr(value)


def digest_of(value: object, *, length: int) -> str:
    """Return the first hexadecimal digits of the encoded value's SHA-256."""
    return sha256(encode(value).encode()).hexdigest()[:length]

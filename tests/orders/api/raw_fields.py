"""Build request bodies with raw JSON in one field."""

from __future__ import annotations

import json
from typing import Any

# Raw JSON values.
INVALID_AMOUNTS = [
    "-1",
    "-0.0",
    "''",
    "null",
    "'5'",
    "true",
    "false",
    "1e2",
    "1.5",
    "100.0",
    "200000000000.0",
    "1e-400",
    "0.1",
    "1e-5",
    "1000000000000",
    "9007199254740993",
    "9223372036854775808",
    "18446744073709551616",
    "99999999999999999999",
    "1" + "0" * 300,
    "'1_000'",
    "'NaN'",
    "'Infinity'",
    "[]",
    "[1]",
    "{}",
]


def with_field(body: dict[str, Any], path: str, text: str) -> bytes:
    """Return the body as JSON, with raw `text` at `path`. Single quotes become double quotes."""
    changed = json.loads(json.dumps(body))
    *outer, last = path.split(".")
    inner = changed
    for name in outer:
        inner = inner[int(name)] if name.isdigit() else inner.setdefault(name, {})
    inner[last] = "@@"
    return json.dumps(changed).replace('"@@"', text.replace("'", '"')).encode()

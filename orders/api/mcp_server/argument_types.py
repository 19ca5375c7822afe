"""Convert a model's arguments to the types in a tool's schema, where they have only one reading."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any

from orders.api.bodies import MalformedJson, parse

MAX_EXACT_FLOAT = 2**53
# Not three zeros: "2.000" is two thousand in many countries.
WHOLE_NUMBER = re.compile(r"([+-]?[0-9]{1,18})(\.00?)?")
# In an argument with such a name, 20.00 may be in major units, whether a number or text.
MONEY = re.compile("amount|price")
BOOLEANS = {"true": True, "false": False}


def with_types(value: Any, schema: dict[str, Any], name: str = "") -> Any:
    """Return the converted value. Any other part is unchanged, for the tool to reject."""
    declared = schema.get("type", [])
    types = [declared] if isinstance(declared, str) else declared
    if not types:
        return value
    if isinstance(value, str) and "string" not in types:
        value = _from_text(value, types, name)
    if isinstance(value, dict):
        fields = schema.get("properties", {})
        return {key: with_types(field, fields.get(key, {}), key) for key, field in value.items()}
    if isinstance(value, list):
        return [with_types(item, schema.get("items", {}), name) for item in value]
    if isinstance(value, float) and value.is_integer() and abs(value) < MAX_EXACT_FLOAT:
        value = value if MONEY.search(name) else int(value)
    return str(value) if type(value) is int and "string" in types else value


def _from_text(text: str, types: list[str], name: str) -> Any:
    word = text.strip().lower()
    if word == "null" and "null" in types:
        return None
    if "boolean" in types:
        return BOOLEANS.get(word, text)
    if "integer" in types and (match := WHOLE_NUMBER.fullmatch(word)):
        return text if match[2] and MONEY.search(name) else int(match[1])
    if {"{": "object", "[": "array"}.get(word[:1]) in types:
        with suppress(MalformedJson):
            return parse(text.encode())
    return text

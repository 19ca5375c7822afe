"""Parse Stripe's form encoding into nested dictionaries, and validate parameters."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any
from urllib.parse import unquote_to_bytes

from .errors import invalid

Form = dict[str, Any]  # values are strings or nested forms; a list has numeric keys

# https://docs.stripe.com/metadata
METADATA_KEYS, METADATA_NAME, METADATA_VALUE = 50, 40, 500
MAX_LENGTH = 5000


def names(*lines: str) -> frozenset[str]:
    """Split whitespace-separated names into a set."""
    return frozenset(" ".join(lines).split())


def parse(encoded_form: str) -> tuple[Form, tuple[tuple[str, str], ...]]:
    """Return the nested form, and its flat pairs in order of name."""
    pairs = []
    for piece in encoded_form.split("&"):
        if piece:
            name, _, value = piece.partition("=")
            pairs.append((_decoded(name), _decoded(value)))
    form: Form = {}
    for name, value in pairs:
        if "[" in name:
            _put(form, name, value)
        else:
            form[name] = value
    pairs.sort()
    return form, tuple(pairs)


def from_json(value: Any) -> Any:
    """Return JSON parameters as `parse` would, had they been form-encoded. Nulls are omitted."""
    if isinstance(value, list):
        value = {str(index): item for index, item in enumerate(value)}
    if isinstance(value, dict):
        return {name: from_json(item) for name, item in value.items() if item is not None}
    return str(value).lower() if isinstance(value, bool) else str(value)


def _decoded(text: str) -> str:
    if "+" in text:
        text = text.replace("+", " ")
    if "%" not in text:
        return text
    try:
        return unquote_to_bytes(text).decode()
    except UnicodeDecodeError:
        raise invalid("The request is not valid UTF-8.") from None


def _put(form: Form, name: str, value: str) -> None:
    base, _, brackets = name.partition("[")
    if not brackets.endswith("]"):
        raise invalid(f"Invalid parameter name: {name}", param=name)
    keys = [base, *brackets[:-1].split("][")]
    parent = form
    for key in keys[:-1]:
        child = parent.setdefault(key or str(len(parent)), {})
        if not isinstance(child, dict):
            raise invalid(f"Invalid hash: {name}", param=base)
        parent = child
    last = keys[-1] or str(len(parent))
    if isinstance(parent.get(last), dict):
        raise invalid(f"Invalid hash: {name}", param=base)
    parent[last] = value


def only(form: Form, known: Iterable[str]) -> None:
    """Reject unknown parameters with 400 `parameter_unknown`."""
    unknown = [name for name in form if name not in known and name != "expand"]
    if unknown:
        raise invalid(
            f"Received unknown parameter{'s' if len(unknown) > 1 else ''}: {', '.join(unknown)}",
            param=unknown[0],
            code="parameter_unknown",
        )


def string(form: Form, name: str, *, max_length: int = MAX_LENGTH) -> str | None:
    """Return a string, None when absent or empty (Stripe reads an empty one as unset)."""
    value = form.get(name)
    if value is None or value == "":
        return None
    if not isinstance(value, str):
        raise invalid(f"Invalid string: {name}", param=name)
    if len(value) > max_length:
        raise invalid(f"Invalid string: {name} must be at most {max_length} characters", param=name)
    return value


def non_empty(form: Form, name: str, *, max_length: int = MAX_LENGTH) -> str | None:
    """Return an optional string that cannot be unset: empty is 400 `parameter_invalid_empty`."""
    if form.get(name) == "":
        raise invalid(
            f"{name} cannot be unset: omit it or give a value.",
            param=name,
            code="parameter_invalid_empty",
        )
    return string(form, name, max_length=max_length)


def required(form: Form, name: str) -> str:
    """Return a required string, or raise 400 `parameter_missing`."""
    value = non_empty(form, name)
    if value is None:
        raise missing(name)
    return value


def missing(name: str) -> Exception:
    return invalid(f"Missing required param: {name}.", param=name, code="parameter_missing")


def integer(form: Form, name: str, *, minimum: int | None = None) -> int | None:
    """Return an integer, or raise 400 `parameter_invalid_integer`."""
    value = form.get(name)
    if value is None:
        return None
    text = value if isinstance(value, str) else ""
    digits = text.removeprefix("-")
    if not (digits.isascii() and digits.isdigit() and len(digits) < 19):
        raise invalid(f"Invalid integer: {text}", param=name, code="parameter_invalid_integer")
    number = int(text)
    if minimum is not None and number < minimum:
        raise invalid(
            f"This value must be greater than or equal to {minimum}.",
            param=name,
            code="parameter_invalid_integer",
        )
    return number


def positive(form: Form, name: str, *, default: int | None = None) -> int:
    """Return a positive integer, which is required unless it has a default."""
    value = integer(form, name, minimum=1) or default
    if value is None:
        raise missing(name)
    return value


def boolean(form: Form, name: str) -> bool:
    """Return a boolean, false when absent."""
    value = form.get(name, "false")
    if value not in ("true", "false"):
        raise invalid(f"Invalid boolean: {value}", param=name)
    return bool(value == "true")


def one_of(form: Form, name: str, allowed: Iterable[str]) -> str | None:
    """Return an enum value, or None if it is absent or empty."""
    value = string(form, name)
    if value is not None and value not in allowed:
        raise invalid(f"Invalid {name}: must be one of {', '.join(allowed)}", param=name)
    return value


def many(form: Form, name: str) -> list[str]:
    """Return a list of strings, sent as `name[]` or `name[0]`."""
    value = form.get(name)
    if value is None or value == "":
        return []
    if not isinstance(value, dict) or not all(isinstance(text, str) for text in value.values()):
        raise invalid(f"Invalid array: {name}", param=name)
    return list(value.values())


def nested(form: Form, name: str, known: Iterable[str]) -> Form | None:
    """Return a nested hash, rejecting unknown fields."""
    value = form.get(name)
    if value is None or value == "":
        return None
    if not isinstance(value, dict):
        raise invalid(f"Invalid hash: {name}", param=name)
    for field in value:
        if field not in known:
            raise invalid(
                f"Received unknown parameter: {name}[{field}]",
                param=f"{name}[{field}]",
                code="parameter_unknown",
            )
    return value


def qualified(form: Form, name: str, known: Iterable[str]) -> Form:
    """Return a hash's fields under their full names (`shipping[name]`), which errors then use."""
    return {f"{name}[{key}]": value for key, value in (nested(form, name, known) or {}).items()}


def exclusive(form: Form, name: str, *others: str) -> None:
    """Reject a parameter sent with any of the others: 400 `parameters_exclusive`."""
    for other in others:
        if name in form and other in form:
            raise invalid(
                f"Send only one of {name} and {other}.", param=name, code="parameters_exclusive"
            )


def metadata(form: Form) -> dict[str, str]:
    """Return the metadata without entries whose value is empty."""
    entries = form.get("metadata") or {}
    if not isinstance(entries, dict):
        raise invalid("Invalid metadata: it is a hash of strings", param="metadata")
    for name, value in entries.items():
        if not isinstance(value, str) or not name:
            raise invalid("Metadata values are strings", param=f"metadata[{name}]")
        if len(name) > METADATA_NAME or len(value) > METADATA_VALUE:
            raise invalid(
                f"Metadata keys have up to {METADATA_NAME} characters, values {METADATA_VALUE}",
                param=f"metadata[{name}]",
            )
    values = {name: value for name, value in entries.items() if value}
    if len(values) > METADATA_KEYS:
        raise invalid(f"Metadata may have {METADATA_KEYS} keys at most", param="metadata")
    return values


def merged_metadata(form: Form, current: dict[str, str]) -> dict[str, str]:
    """Apply an update: an empty value removes its key, and an empty `metadata` removes all."""
    changes = form.get("metadata", {})
    return metadata({"metadata": {**current, **changes} if isinstance(changes, dict) else changes})

"""Read null and blank arguments as absent. In OpenAI's strict mode, a model sends them all."""

from __future__ import annotations

from typing import Any

from orders.api.mcp.arguments import Arguments
from orders.base.actor_names import connection_id_of, is_guest
from orders.errors import invalid

# The fields that update_checkout can remove, and the values that remove them in the REST API.
EMPTY: dict[str, Any] = {
    "buyer": {},
    "shipping_address": None,
    "shipping_option": None,
    "discount_codes": [],
    "note": "",
}


def given_arguments(tool: str, sent: Arguments) -> Arguments:
    """Return the arguments that have a value, plus the empty ones that `read_changes` needs."""
    given = _drop_blanks(sent) or {}
    if tool == "update_checkout":
        if "remove" in sent:
            return {"remove": []} | given
        return given | {name: sent[name] for name in sent if _is_empty(name, sent[name])}
    metadata = sent.get("metadata")
    if tool == "create_checkout" and isinstance(metadata, dict):  # its blank values are data
        given["metadata"] = {name: value for name, value in metadata.items() if value is not None}
    return given


def replaces_fields(arguments: Arguments, *, actor: str) -> bool:
    """Whether an update can be from a program written for 0.3.0, where null removes a field.

    That release had only API keys, and no `remove`, which a model in strict mode always sends.
    """
    return "remove" not in arguments and not (connection_id_of(actor) or is_guest(actor))


def read_changes(arguments: Arguments, *, actor: str) -> Arguments:
    """Return an update as the REST API's body. Raises `Invalid`."""
    if replaces_fields(arguments, actor=actor):
        return arguments
    changes = {name: value for name, value in arguments.items() if value not in (None, {})}
    names = changes.pop("remove", [])
    if not (isinstance(names, list) and all(name in list(EMPTY) for name in names)):
        raise invalid("remove", f"Must be a list of any of: {', '.join(EMPTY)}.")
    if both := [name for name in names if changes.get(name)]:
        raise invalid("remove", f"Either remove `{both[0]}` or send a new value, not both.")
    return changes | {name: EMPTY[name] for name in names}


def _is_empty(name: str, value: Any) -> bool:
    return name in EMPTY and bool(value == EMPTY[name])


def _drop_blanks(value: Any) -> Any:
    """Return the value without its blank parts, or None if nothing is left. `[]` is a value."""
    if isinstance(value, str):
        return value if value.strip() else None
    if isinstance(value, dict):
        fields = {name: _drop_blanks(field) for name, field in value.items()}
        return {name: field for name, field in fields.items() if field is not None} or None
    if isinstance(value, list) and value:
        return [item for item in map(_drop_blanks, value) if item is not None] or None
    return value

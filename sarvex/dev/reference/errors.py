"""The error reference, from `ERROR_TYPES` and the advice in notes.toml."""

from __future__ import annotations

from collections.abc import Iterator

from orders.api.openapi.document_schemas import object_schema
from orders.errors import ERROR_TYPES, ProblemDocument
from sarvex.dev.reference.markdown import notes, table
from sarvex.dev.reference.routes import Schemas


def render() -> Iterator[str]:
    advice = notes("errors")
    if mismatch := advice.keys() ^ ERROR_TYPES.keys():
        raise LookupError(f"Add or remove these errors in notes.toml: {sorted(mismatch)}")
    yield notes("introductions")["errors"]
    yield "## Codes"
    rows = []
    for code, kind in ERROR_TYPES.items():
        retryable = f"Yes, after {kind.retry_after} s" if kind.retryable else "No"
        rows.append((f"`{code}`", str(kind.status), retryable, f"{kind.title}.", advice[code]))
    yield table(("Code", "Status", "Retryable", "Meaning", "What to do"), rows)
    yield "## Fields of an error"
    yield Schemas(link_objects=False).fields(object_schema(ProblemDocument))

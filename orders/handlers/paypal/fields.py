"""Read fields of PayPal's JSON. A missing field or a wrong type gives an empty value."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any


def field(document: object, *path: str) -> Any:
    """Return a nested value, or None."""
    for name in path:
        document = document.get(name) if isinstance(document, dict) else None
    return document


def text(document: object, *path: str) -> str:
    """Return a nested string."""
    value = field(document, *path)
    return value if isinstance(value, str) else ""


def items(document: object, *path: str) -> list[Any]:
    """Return a nested list."""
    value = field(document, *path)
    return value if isinstance(value, list) else []


def timestamp(document: object, *path: str) -> datetime | None:
    """Return a nested time, in UTC."""
    try:
        value = datetime.fromisoformat(text(document, *path))
        return value.astimezone(UTC) if value.tzinfo else None
    except ValueError, OverflowError:
        return None


def link(document: object, relation: str) -> str:
    """Return the URL of a link."""
    links = items(document, "links")
    return next((text(link, "href") for link in links if text(link, "rel") == relation), "")


def parent_id(document: object, collection: str) -> str:
    """Return the id in the `up` link, if it points into a collection such as `captures`."""
    _, separator, object_id = link(document, "up").rpartition(f"/{collection}/")
    return object_id if separator else ""

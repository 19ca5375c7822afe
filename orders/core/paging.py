"""Keyset pagination, which keeps pages stable while rows are inserted.

An `order` lists one or two columns, both ascending or both descending. The last must be unique. A
`place` is a position in that order: those columns of a page's last row, as strings for a URL.
"""

from __future__ import annotations

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime, timedelta
from typing import Any

import orjson
from django.core.exceptions import ValidationError
from django.db.models import Model, Q, QuerySet

from orders.errors import Invalid

DEFAULT_LIMIT, MAX_LIMIT = 20, 100


def page_of[Row: Model](
    rows: QuerySet[Row], *, order: tuple[str, ...], size: int, after: Sequence[str] = ()
) -> tuple[list[Row], list[str]]:
    """Return one page and the position of its last row. The position is empty on the last page.

    Raises `Invalid` if `after` is not a valid position for this order.
    """
    if after:
        rows = rows_after(rows, after, order)
    fetched = list(rows.order_by(*order)[: size + 1])
    page_rows = fetched[:size]
    return page_rows, position_of(page_rows[-1], order) if len(fetched) > size else []


def position_of(row: Model, order: tuple[str, ...]) -> list[str]:
    values = [getattr(row, name.lstrip("-")) for name in order]
    return [value.isoformat() if isinstance(value, datetime) else str(value) for value in values]


def rows_after[Row: Model](
    rows: QuerySet[Row], place: Sequence[str], order: tuple[str, ...]
) -> QuerySet[Row]:
    """Return the rows after a position in this order. Raises `Invalid`."""
    names = [name.lstrip("-") for name in order]
    with translate_cursor_errors():
        values = [
            _parse_cursor_value(rows.model, name, text)
            for name, text in zip(names, place, strict=True)
        ]
    lookup = "lt" if order[0].startswith("-") else "gt"
    after_cursor = Q(**{f"{names[0]}__{lookup}": values[0]})
    if len(names) == 1:
        return rows.filter(after_cursor)
    # The first condition bounds the index scan. The second breaks ties at the boundary.
    return rows.filter(**{f"{names[0]}__{lookup}e": values[0]}).filter(
        after_cursor | Q(**{f"{names[1]}__{lookup}": values[1]})
    )


def _parse_cursor_value(model: type[Model], name: str, text: str) -> Any:
    if "\0" in text:
        raise ValueError("invalid text for PostgreSQL")
    field: Any = model._meta.get_field(name)
    value = field.to_python(text)
    return in_utc(value) if isinstance(value, datetime) else value


def in_utc(moment: datetime) -> datetime:
    """Return a cursor's timestamp. Raises `ValueError` unless it is in UTC, as issued ones are."""
    if moment.utcoffset() != timedelta(0):
        raise ValueError("the timestamp must be in UTC")
    return moment


@contextmanager
def translate_cursor_errors() -> Iterator[None]:
    """Convert errors from parsing a cursor to `Invalid`."""
    try:
        yield
    except (ValueError, TypeError, ValidationError) as error:
        raise Invalid(
            "The cursor is not valid for this list.", errors={"cursor": ["Invalid cursor."]}
        ) from error


def page[Row: Model](
    rows: QuerySet[Row],
    *,
    document: Callable[[Row], dict[str, Any]],
    order: tuple[str, ...],
    parameters: dict[str, str],
) -> dict[str, Any]:
    """Return the API's `{"data": […], "next_cursor": …}` for one page of `rows`.

    `parameters` may hold `limit` (1 to 100, default 20) and `cursor`. Raises `Invalid` if either is
    invalid.
    """
    size, cursor = limit_of(parameters), parameters.get("cursor")
    list_name = str(rows.model._meta.model_name)
    after = decode_cursor(list_name, cursor) if cursor else ()
    page_rows, end = page_of(rows, order=order, size=size, after=after)
    return {
        "data": [document(row) for row in page_rows],
        "next_cursor": encode_cursor(list_name, end) if end else None,
    }


def limit_of(parameters: dict[str, str]) -> int:
    """Return the requested page size. Raises `Invalid`."""
    text = parameters.get("limit")
    if text is None:
        return DEFAULT_LIMIT
    if not (text.isascii() and text.isdigit() and len(text) < 5 and 1 <= int(text) <= MAX_LIMIT):
        raise Invalid(
            f"The limit must be from 1 to {MAX_LIMIT}.",
            errors={"limit": [f"Must be from 1 to {MAX_LIMIT}."]},
        )
    return int(text)


def encode_cursor(list_name: str, place: list[str]) -> str:
    """Encode a list's name and a position in it as a cursor."""
    return encoded(orjson.dumps([list_name, *place]))


def decode_cursor(list_name: str, cursor: str) -> list[str]:
    """Decode a cursor's position. Raises `Invalid` if it is malformed or for another list."""
    with translate_cursor_errors():
        cursor_list, *position = orjson.loads(decoded(cursor))
        if (
            cursor_list != list_name
            or not position
            or not all(isinstance(part, str) for part in position)
        ):
            raise ValueError("a cursor of another list")
        return position


def encoded(content: bytes) -> str:
    """Encode bytes as URL-safe Base64 without padding."""
    return urlsafe_b64encode(content).decode().rstrip("=")


def decoded(text: str) -> bytes:
    """Decode URL-safe Base64 without padding. Raises `ValueError`."""
    return urlsafe_b64decode(text + "=" * (-len(text) % 4))

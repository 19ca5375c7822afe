"""Pages that stay put while rows are added: by key, never by offset.

An `order` names one or two columns, the last one unique; both ascending, or both with a minus.
A `place` is where a page ended: those columns of its last row, as texts that an address can carry.
"""

from __future__ import annotations

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime, timedelta
from typing import Any, TypeVar

import orjson
from django.core.exceptions import ValidationError
from django.db.models import Model, Q, QuerySet

from orders.errors import Invalid

DEFAULT_LIMIT, MOST = 20, 100
Row = TypeVar("Row", bound=Model)


def page_of(
    rows: QuerySet[Row], *, order: tuple[str, ...], size: int, after: Sequence[str] = ()
) -> tuple[list[Row], list[str]]:
    """Return one page, and the place where it ended; no place where no row comes after it.

    Raises:
        Invalid: `after` is not a place in a list of this order.
    """
    if after:
        rows = rows_after(rows, after, order)
    fetched = list(rows.order_by(*order)[: size + 1])
    page_rows = fetched[:size]
    return page_rows, place_of(page_rows[-1], order) if len(fetched) > size else []


def place_of(row: Model, order: tuple[str, ...]) -> list[str]:
    values = [getattr(row, name.lstrip("-")) for name in order]
    return [value.isoformat() if isinstance(value, datetime) else str(value) for value in values]


def rows_after(rows: QuerySet[Row], place: Sequence[str], order: tuple[str, ...]) -> QuerySet[Row]:
    """Return the rows that come after a place in this order. Raises `Invalid`."""
    names = [name.lstrip("-") for name in order]
    with own_cursors_only():
        values = [_typed(rows.model, name, text) for name, text in zip(names, place, strict=True)]
    side = "lt" if order[0].startswith("-") else "gt"
    past = Q(**{f"{names[0]}__{side}": values[0]})
    if len(names) == 1:
        return rows.filter(past)
    # The first condition is the range that an index is read from, the second one its edge.
    return rows.filter(**{f"{names[0]}__{side}e": values[0]}).filter(
        past | Q(**{f"{names[1]}__{side}": values[1]})
    )


def _typed(model: type[Model], name: str, text: str) -> Any:
    if "\0" in text:
        raise ValueError("no text that PostgreSQL has")
    field: Any = model._meta.get_field(name)
    value = field.to_python(text)
    return in_utc(value) if isinstance(value, datetime) else value


def in_utc(moment: datetime) -> datetime:
    """Return a place's time. Raises `ValueError` for a time that we did not spell."""
    if moment.utcoffset() != timedelta(0):
        raise ValueError("times are spelt in UTC")
    return moment


@contextmanager
def own_cursors_only() -> Iterator[None]:
    """Refuse a cursor in whose reading Python finds a wrong value. Raises `Invalid`."""
    try:
        yield
    except (ValueError, TypeError, ValidationError) as error:
        raise Invalid(
            "The cursor is not valid for this list.", errors={"cursor": ["Invalid cursor."]}
        ) from error


def page(
    rows: QuerySet[Row],
    *,
    document: Callable[[Row], dict[str, Any]],
    order: tuple[str, ...],
    parameters: dict[str, str],
) -> dict[str, Any]:
    """Return `{"data": […], "next_cursor": …}` for one page of `rows`, as the API shows it.

    `parameters` may hold `limit` (1 to 100, default 20) and `cursor`.

    Raises:
        Invalid: the limit or the cursor is not one of ours.
    """
    size, cursor = limit_of(parameters), parameters.get("cursor")
    list_name = str(rows.model._meta.model_name)
    after = read_cursor(list_name, cursor) if cursor else ()
    page_rows, end = page_of(rows, order=order, size=size, after=after)
    return {
        "data": [document(row) for row in page_rows],
        "next_cursor": spell_cursor(list_name, end) if end else None,
    }


def limit_of(parameters: dict[str, str]) -> int:
    """Return how many rows a page is to have. Raises `Invalid`."""
    text = parameters.get("limit")
    if text is None:
        return DEFAULT_LIMIT
    if not (text.isascii() and text.isdigit() and len(text) < 5 and 1 <= int(text) <= MOST):
        raise Invalid(
            f"The limit must be from 1 to {MOST}.", errors={"limit": [f"Must be from 1 to {MOST}."]}
        )
    return int(text)


def spell_cursor(list_name: str, place: list[str]) -> str:
    """Spell where a page ended, and which list it was of."""
    return encoded(orjson.dumps([list_name, *place]))


def read_cursor(list_name: str, cursor: str) -> list[str]:
    """Return the place that `spell_cursor` spelt. Raises `Invalid`: it is not one of this list."""
    with own_cursors_only():
        owner, *place = orjson.loads(decoded(cursor))
        if owner != list_name or not place or not all(isinstance(part, str) for part in place):
            raise ValueError("a cursor of another list")
        return place


def encoded(content: bytes) -> str:
    """Return bytes as a text that an address can carry as it is."""
    return urlsafe_b64encode(content).decode().rstrip("=")


def decoded(text: str) -> bytes:
    """Return the bytes of such a text. Raises `ValueError`."""
    return urlsafe_b64decode(text + "=" * (-len(text) % 4))

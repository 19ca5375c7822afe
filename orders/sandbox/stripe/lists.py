"""Cursor pagination, newest first.

https://docs.stripe.com/api/pagination
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import Any

from .accounts import Identifiable, Table
from .errors import invalid, no_such
from .forms import Form, integer, nested, only, string
from .rendering import Document, render

COMMON = frozenset({"limit", "starting_after", "created"})
_MAX_TIMESTAMP = 1 << 60


def page[T: Identifiable](
    table: Table[T],
    form: Form,
    *,
    url: str,
    show: Callable[[T], Document],
    matches: Callable[[T], bool] = lambda _: True,
) -> Document:
    limit = integer(form, "limit", minimum=1) or 10
    if limit > 100:
        raise invalid("This value must be less than or equal to 100.", param="limit",
                      code="parameter_invalid_integer")  # fmt: skip
    earliest, latest = _created(form)
    indexes = table.between(earliest, latest)
    cursor = string(form, "starting_after")
    if cursor is not None:
        index = table.place(cursor)
        if index is None:
            raise no_such("object", cursor, param="starting_after", status=400)
        indexes = range(indexes.start, min(indexes.stop, index))
    records = (table.items[index] for index in reversed(indexes))
    matching = (
        record for record in records if earliest <= record.created <= latest and matches(record)
    )
    documents = [show(record) for record in islice(matching, limit)]
    return {
        "object": "list",
        "data": documents,
        "has_more": next(matching, None) is not None,
        "url": url,
    }


def filters(form: Form, *names: str) -> Callable[[Any], bool]:
    """Return a predicate that matches the named fields against the request's parameters."""
    criteria = [(name, value) for name in names if (value := string(form, name)) is not None]
    return lambda record: all(getattr(record, name) == value for name, value in criteria)


def filtered(
    table: Table[Any], form: Form, *names: str, url: str, show: Callable[[Any], Document] = render
) -> Document:
    """Return one page of a list that can be filtered by the named fields."""
    only(form, COMMON.union(names))
    return page(table, form, url=url, show=show, matches=filters(form, *names))


def page_of_payment(table: Table[Any], form: Form, *, url: str) -> Document:
    return filtered(table, form, "payment_intent", "charge", url=url)


def _created(form: Form) -> tuple[int, int]:
    """Return the first and the last second that the filter `created` includes."""
    if isinstance(form.get("created"), str) and form["created"]:
        second = integer(form, "created") or 0
        return second, second
    operators = ("gt", "gte", "lte", "lt")
    bounds = nested(form, "created", operators) or {}
    after, earliest, latest, before = (integer(bounds, name) for name in operators)
    return max(earliest or 0, (after or 0) + 1), min(
        latest or _MAX_TIMESTAMP, (before or _MAX_TIMESTAMP) - 1
    )

"""Read with statements that Django compiles once per process, and PostgreSQL plans once.

For a page's small queries, compiling and planning cost far more than running. One plan serves
every value, so use this only where the best index is the same for all merchants.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Sequence
from functools import lru_cache
from typing import Any

from django.contrib.postgres.fields import ArrayField
from django.db import connection
from django.db.models import DateTimeField, QuerySet, TextField, Value
from django.db.models.functions import Cast

from orders.base.inline import PlannedOnce, sql_of

_PARAMETER = re.compile(r"'<(\w+)>'")


def time_parameter(name: str) -> Any:
    """Return a stand-in for a datetime that `rows_of` is given by this name."""
    return Cast(Value(f"<{name}>"), DateTimeField())


def ids_parameter(name: str) -> Any:
    """Return a stand-in for a list of strings that `rows_of` is given by this name."""
    return Cast(Value(f"<{name}>"), ArrayField(TextField()))


def rows_of(
    query: Callable[..., QuerySet[Any, Any]],
    merchants: Sequence[str] | None,
    *constants: Hashable,
    **values: Any,
) -> list[tuple[Any, ...]]:
    """Return the rows of `query(merchants, *constants)`; None stands for all merchants.

    `query` is called once, with stand-ins for the merchants. It must not read the database or the
    clock, and no constant may be a user's text: pass such things as `values`.
    """
    if merchants is not None and not merchants:
        return []
    return fetch(_statement(query, len(merchants or ()), constants), values | _named(merchants))


def count_of(
    query: Callable[..., QuerySet[Any, Any]],
    merchants: Sequence[str] | None,
    *constants: Hashable,
    limit: int,
    **values: Any,
) -> int:
    """Count the rows that `rows_of` would return, up to a limit."""
    if merchants is not None and not merchants:
        return 0
    rows = _statement(query, len(merchants or ()), constants)
    statement = f"SELECT count(*) FROM (SELECT FROM ({rows}) AS found LIMIT {limit:d}) AS counted"  # noqa: S608
    return int(fetch(statement, values | _named(merchants))[0][0])


def fetch(statement: str, values: Any) -> list[tuple[Any, ...]]:
    """Return the rows of a statement whose plan does not depend on its values."""
    with connection.cursor() as cursor:
        cursor.execute(PlannedOnce(statement), values)
        return list(cursor.fetchall())


def _named(merchants: Sequence[str] | None) -> dict[str, str]:
    return {f"merchant{number}": each for number, each in enumerate(merchants or ())}


@lru_cache(maxsize=256)
def _statement(
    query: Callable[..., QuerySet[Any, Any]], merchants: int, constants: tuple[Hashable, ...]
) -> str:
    stand_ins = [f"<merchant{number}>" for number in range(merchants)]
    return _PARAMETER.sub(r"%(\1)s", sql_of(query(stand_ins or None, *constants)))

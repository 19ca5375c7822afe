"""Recognise a heading of WooCommerce's product export in any of the known languages."""

from __future__ import annotations

import re
import tomllib
from functools import cache
from pathlib import Path

from orders.stores.catalogue.fields import MAX_OPTIONS
from orders.stores.catalogue.product_import.columns import heading_key

POSITIONS = range(1, MAX_OPTIONS + 1)
UNREAD = "unread"
# Custom fields, dimensions, and the numbered columns of attributes and downloads.
_UNREAD = re.compile(
    r"(?:meta|méta|мета|メタ)[^:：]{0,12}[:：].*"
    r"|.*[(（](?:k?g|lbs|oz|[cm]?m|in|yd|к?г|[см]?м)[)）]"
    r"|.*(?:att?r[iy]but|download|атрибут|属性).*",
    re.IGNORECASE,
)


@cache
def languages() -> dict[str, dict[str, list[str]]]:
    """Return each column's headings by language, English first."""
    return tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))


def column_of(heading: str) -> str:
    """Return the heading's column, `UNREAD`, or "" if it is unknown."""
    if known := _columns().get(heading_key(heading)):
        return known[0]
    return UNREAD if _UNREAD.fullmatch(heading[:100]) else ""


def is_english(heading: str) -> bool:
    return _columns().get(heading_key(heading), ("", ""))[1] == "en"


def named_columns(headings: list[str]) -> dict[str, int]:
    """Return each column's first position. An English heading wins over a translated one."""
    columns: dict[str, int] = {}
    for index, heading in enumerate(headings):
        column, language = _columns().get(heading_key(heading), (UNREAD, ""))
        if column != UNREAD:
            first = columns.setdefault(column, index)
            if language == "en" and not is_english(headings[first]):
                columns[column] = index
    return columns


@cache
def _columns() -> dict[str, tuple[str, str]]:
    return {
        heading_key(heading.replace("%d", str(position))): (
            column.replace("attribute", f"attribute{position}"),
            language,
        )
        for language, columns in reversed(languages().items())
        for column, headings in columns.items()
        for heading in headings
        for position in (POSITIONS if "%d" in heading else [0])
    }

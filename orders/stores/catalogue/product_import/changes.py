"""Describe what an import writes, for the merchant to review."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from itertools import takewhile
from operator import eq
from typing import Any
from zoneinfo import ZoneInfo

from orders.currencies import format_amount
from orders.models import Merchant
from orders.stores.catalogue.product_import.dates import sale_time_text
from orders.stores.catalogue.product_import.row_values import FIELDS
from orders.stores.catalogue.sales import SALE_FIELDS, SALE_TIMES
from orders.stores.catalogue.stock_changes import stock_text

MAX_LENGTH, CONTEXT = 120, 20  # of a value, and of its text before a difference
_COLUMNS = {name: column for column, name in FIELDS.items()}
# The fields that are shown for a new product, unless they have this value. Its stock always is.
_USUAL = {
    **dict.fromkeys(("unit_amount", *SALE_FIELDS, "stock")),
    **dict.fromkeys(("is_active", "requires_shipping", "taxable"), True),
    "tax_class": "",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    sku: str
    name: str
    is_new: bool
    values: list[str]


def describe(write: dict[str, Any], merchant: Merchant) -> Change | None:
    """Return the effect of one of `ImportReport.writes`, unless it changes nothing to be seen."""
    if (before := write["before"]) is None:
        shown = _USUAL | write
        values = [
            f"{_COLUMNS.get(name, name)} {_text(name, shown[name], merchant)}"
            for name, usual in _USUAL.items()
            if shown[name] != usual or name == "stock"
        ]
    else:
        values = [
            "{} {} → {}".format(*compared(name, before[name], value, merchant))
            for name, value in write.items()
            if name in before and name != "test_sold"
        ]
    name = (before or write).get("name", "")
    return Change(sku=write["sku"], name=name, is_new=not before, values=values) if values else None


def compared(name: str, old: Any, new: Any, merchant: Merchant) -> tuple[str, str, str]:
    """Return a field's column, and the parts of two JSON values that show their difference."""
    first, second = _text(name, old, merchant), _text(name, new, merchant)
    start = 0
    if max(len(first), len(second)) > MAX_LENGTH:
        shared = takewhile(bool, map(eq, first, second, strict=False))
        start = max(sum(shared) - CONTEXT, 0)
    return _COLUMNS.get(name, name), _part(first, start), _part(second, start)


def _part(text: str, start: int) -> str:
    end = start + MAX_LENGTH
    return "…" * (start > 0) + text[start:end] + "…" * (len(text) > end)


def _text(name: str, value: Any, merchant: Merchant) -> str:
    if name in SALE_FIELDS and value is None:
        return "none"
    if name in SALE_TIMES:
        moment = datetime.fromisoformat(value).astimezone(ZoneInfo(merchant.time_zone))
        return sale_time_text(moment, is_end=name == "sale_ends_at")
    if name in {"unit_amount", "sale_amount"}:
        return format_amount(value, merchant.currency)
    if name == "stock":
        return stock_text(value)
    if isinstance(value, bool):
        return "yes" if value else "no"
    if name == "tags":
        return repr(", ".join(value))
    if name == "options":
        return repr("; ".join(map(": ".join, value.items())))
    return "standard" if name == "tax_class" and not value else repr(value)

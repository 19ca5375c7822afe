"""Find the order, tracking number and carrier columns of a shipment file."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from orders.base.spreadsheets.spreadsheet_damage import damage
from orders.base.tracking_links import LINK

_REFERENCE = r"(?:ref|reference)(?:no|number)?\d?"
_NUMBER = r"(?:id|no|nr|num|number|code)"
# Patterns for headings without case, spaces or punctuation.
_ORDER = (
    rf"(?:merchant|shop|store|sales|channel)?order(?:{_NUMBER}|name|{_REFERENCE})?"
    rf"|(?:channel|customer|package|shipment|shippers?|senders?|your)?{_REFERENCE}"
    r"|bestellung|bestell(?:nummer|nr)|auftragsnummer|(?:sendungs|kunden)referenz"
)
_TRACKING = (
    rf"(?:shipment|package|parcel|carton|fulfill?ment)?tracking(?:{_NUMBER}s?|{_REFERENCE})?"
    rf"|(?:(?:air)?waybill|awb|consignment|trackandtrace|tracktrace){_NUMBER}?"
    r"|(?:sendungs|paket|tracking)nummer"
)
_LINK = (
    r"\w*(?:track|trace|sendungs|suivi)\w*(?:url|link|page)s?1?"
    r"|(?:url|link|lien|enlace)\w*(?:tracking|suivi|seguimiento|verfolgung)"
)
# These headings count only above links, because a status or a date can have them too.
_MAYBE_LINK = r"\w*(?:track|trace|tracci|sendung|volg|folg|suivi|seguimiento|rastre)\w*|publicurl"
_CARRIER = (
    r"(?:shipment|shipping|tracking)?(?:carrier|courier)(?:name|used|code)?"
    r"|(?:fulfill?ment)?(?:tracking|shipping)(?:company|provider)|versanddienstleister"
)
_SERVICE = (
    r"(?:shipment|shipping|delivery|postal|carrier)?service(?:name|type|selected)?"
    r"|(?:shipping|delivery)method"
)
_ITEM = r"(?:lineitem|line|shipitem|item|product|variant|seller|merchant)?"
_SKU = rf"{_ITEM}sku(?:code)?|artikel(?:nummer|nr)"
_ITEM_CODE = r"(?:item|product|stock)code|(?:part|article)(?:no|number)"
_UNITS, _SENT = "(?:quantity|qty|units)", "(?:ship|shipped|d[ei]spatched|fulfilled|packed|sent)"
_SHIPPED_UNITS = rf"{_ITEM}(?:{_SENT}{_UNITS}|{_UNITS}{_SENT})|liefermenge"
# Columns that need no choice: the numbers of further boxes, and the mark of a cancelled label.
MORE_TRACKING = rf"(?:{_TRACKING})(?:[2-9]|\d\d)|(?:additional|other|second)(?:{_TRACKING})"
VOID = r"(?:shipment|label|is)?void(?:ed|flag|indicator)?|storniert"
# A field's second pattern counts only if its first finds no column with values.
HEADINGS = {
    "order": (_ORDER, "name|id|number"),
    "tracking_number": (f"(?:{_TRACKING})1?", "(?:shipment|parcel)(?:no|number)"),
    "carrier": (_CARRIER, _SERVICE),
    "sku": (_SKU, _ITEM_CODE),
    "quantity": (_SHIPPED_UNITS, rf"{_ITEM}{_UNITS}|menge|anzahl"),
    "tracking_url": (_LINK,),
}
MAX_HEADING_LENGTH = 60
_DATE_OR_AMOUNT = re.compile(r"\d{1,4}([-/.])\d\d?\1\d{2,4}(?:[ T].*)?|\D{0,3}\d{1,4}[.,]\d\d")

# Returns the orders that match each name.
FindOrders = Callable[[set[str]], Mapping[str, Sequence[Any]]]


@dataclass(frozen=True, slots=True, kw_only=True)
class Columns:
    """Zero-based positions. The default is the layout of rows without headings."""

    order: int = 0
    tracking_number: int | None = 1
    carrier: int | None = 2
    sku: int | None = None
    quantity: int | None = None
    tracking_url: int | None = None


class UnclearColumns(Exception):
    """The user must choose. `known` has the positions of the fields that are clear."""

    def __init__(self, message: str, known: dict[str, int | None] | None = None) -> None:
        super().__init__(message)
        self.known = known or {}


def known_headings(cells: Sequence[str]) -> int:
    """Return how many cells name a field."""
    patterns = [pattern for tiers in HEADINGS.values() for pattern in tiers]
    return sum(any(re.fullmatch(each, name) for each in patterns) for name in map(_plain, cells))


def columns_named(pattern: str, headings: Sequence[str]) -> list[int]:
    return [index for index, name in enumerate(headings) if re.fullmatch(pattern, _plain(name))]


def columns_by_heading(
    headings: Sequence[str], values: Sequence[Sequence[str]], find_orders: FindOrders
) -> Columns:
    """Match headings to fields. `values` holds each column's cells. Raises `UnclearColumns`."""
    known: dict[str, int | None] = {}
    problems = []
    for field in HEADINGS:
        candidates = _candidates(field, headings, values)
        if field == "order" and len(candidates) > 1:
            candidates = _agreeing(candidates, values, find_orders)
        if field == "tracking_url":  # the carrier's page or a branded one: either will do
            numbers = _candidates("tracking_number", headings, values)
            candidates += [i for i in columns_named(_MAYBE_LINK, headings) if i not in numbers]
            candidates = [i for i in candidates if any(map(has_link, values[i]))][:1]
        label = "SKU" if field == "sku" else field.replace("_", " ")
        if len(candidates) > 1:
            names = " or ".join(f"“{headings[index]}”" for index in candidates)
            problems.append(f"The {label} could be in {names}.")
        elif not candidates and _may_be_elsewhere(field, headings, values):
            problems.append(f"No heading names the {label}.")
        else:
            known[field] = candidates[0] if candidates else None
    order = known.get("order")
    if problems or order is None:
        raise UnclearColumns(" ".join(problems), known)
    del known["order"]
    return Columns(order=order, **known)


def columns_by_position(values: Sequence[Sequence[str]]) -> Columns:
    """Return the default layout if nothing contradicts it. Raises `UnclearColumns`."""
    padded: list[Sequence[str]] = [*values, [], [], []]
    _, numbers, carriers, links, *others = padded
    if (
        any(any(column) for column in others)
        or not all(may_be_tracking_number(cell) for cell in numbers if cell)
        or any(_digits(cell) >= 6 for cell in carriers)
        or not all(LINK.match(cell) for cell in links if cell)
    ):
        raise UnclearColumns("The rows have no headings that Sarvex knows.")
    return Columns(tracking_url=3)


def has_link(cell: str) -> bool:
    return "://" in cell or bool(LINK.match(cell))


def may_be_tracking_number(cell: str) -> bool:
    """False for a date, an amount or a name, such as "Royal Mail Tracked 48".

    A damaged or overlong cell passes, so that its row gets the error that names the cause.
    """
    if len(cell) > MAX_HEADING_LENGTH or damage(cell):
        return True
    if _DATE_OR_AMOUNT.fullmatch(cell):
        return False
    has_word = any(word.isalpha() for word in cell.split())
    return _digits(cell) >= (6 if has_word else 1)


def _candidates(field: str, headings: Sequence[str], values: Sequence[Sequence[str]]) -> list[int]:
    """Return the columns named like the field. Empty and duplicate columns are ignored."""
    named = [columns_named(pattern, headings) for pattern in HEADINGS[field]]
    if field == "carrier" and "shipping_line1" in headings:  # an export, with recipients' companies
        named[0] = [index for index in named[0] if headings[index] != "shipping_company"]
    if field == "quantity" and named[0]:  # if it is empty, the ordered units have not shipped
        del named[1:]
    for tier in named:
        distinct = {tuple(values[index]): index for index in reversed(tier) if any(values[index])}
        if distinct:
            return sorted(distinct.values())
    return [index for tier in named for index in tier][:1]


def _agreeing(
    candidates: list[int], values: Sequence[Sequence[str]], find_orders: FindOrders
) -> list[int]:
    """Return the column whose matches include all the others', or else every candidate."""
    orders = find_orders({cell for index in candidates for cell in values[index]})
    matches = {
        index: {
            (row, order) for row, cell in enumerate(values[index]) for order in orders.get(cell, ())
        }
        for index in candidates
    }
    every = set().union(*matches.values())
    return [index for index in candidates if every and matches[index] == every][:1] or candidates


def _may_be_elsewhere(field: str, headings: Sequence[str], values: Sequence[Sequence[str]]) -> bool:
    """Whether the user must choose a column for a field that has no heading."""
    if field != "tracking_number":
        return field == "order"
    filled = {index for index, cells in enumerate(values) if any(cells)}
    for other in ("carrier", "sku", "quantity", "tracking_url"):
        filled -= set(_candidates(other, headings, values))
    return len(filled) > 1


def _plain(heading: str) -> str:
    if len(heading) > MAX_HEADING_LENGTH:
        return ""
    return re.sub(r"\(s\)|[\W_]", "", heading.casefold())


def _digits(cell: str) -> int:
    return sum(letter.isdigit() for letter in cell)

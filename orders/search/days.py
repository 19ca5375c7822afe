"""Parse dates in a search: `10 Dec`, `yesterday`, `last week`, `2026-12-10`, `10.12.`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from zoneinfo import ZoneInfo

from django.db.models import Q

DAY = timedelta(days=1)
_MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
_WEEKDAYS = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]
_MONTH = (
    r"(?P<month>jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    r"|sept?(?:ember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)\.?"
)
_YEAR = r"(?P<year>20\d\d)"
_DATES = [
    re.compile(pattern)
    for pattern in (
        rf"{_YEAR}-(?P<number>\d\d?)-(?P<day>\d\d?)",
        rf"(?P<day>\d\d?)(?:st|nd|rd|th|\.)? {_MONTH}(?:,? {_YEAR})?",
        rf"{_MONTH} (?P<day>\d\d?)(?:st|nd|rd|th)?(?:,? {_YEAR})?",
        rf"{_MONTH} {_YEAR}",
        rf"(?P<day>\d\d?)\. ?(?P<number>\d\d?)\.(?: ?{_YEAR})?",
        rf"(?P<day>\d\d?)/(?P<number>\d\d?)(?:/{_YEAR})?",
        rf"(?P<number>\d\d?)/(?P<day>\d\d?)(?:/{_YEAR})?",
    )
]
# A date without its trailing dot. On its own, it is parsed as an amount.
_AMBIGUOUS_DATE = re.compile(r"(\d\d?\.\d\d?)")
_WEEKDAY = re.compile(rf"(?:last |on )?({'|'.join(_WEEKDAYS)})")
_AGO = re.compile(r"(\d{1,3}) days? ago")
_PAST = re.compile(r"(?:last|past) (\d{1,3}) days?")


@dataclass(frozen=True, slots=True)
class Span:
    """A half-open range of days, interpreted in the viewer's time zone."""

    first: date
    end: date

    def within(self, field: str, zone: ZoneInfo) -> Q:
        """Return the condition that a time field is within the range."""
        begin, end = (
            datetime(day.year, day.month, day.day, tzinfo=zone) for day in (self.first, self.end)
        )
        return Q(**{f"{field}__gte": begin, f"{field}__lt": end})


def spans(text: str, *, today: date, has_amount: bool = False) -> list[Span]:
    """Parse a text into one date range, two if it is ambiguous, or none if it is not a date.

    A date without a year means its latest occurrence. `10.12` is a date only if the query has
    another amount (`has_amount`); otherwise it is an amount.
    """
    text = " ".join(text.lower().split())
    if span := _relative(text, today):
        return [span]
    if has_amount and _AMBIGUOUS_DATE.fullmatch(text):
        text += "."
    return list(dict.fromkeys(_dates(text, today)))


def _relative(text: str, today: date) -> Span | None:
    monday, first = today - today.weekday() * DAY, today.replace(day=1)
    last_month = (first - DAY).replace(day=1)
    named = {
        "today": Span(today, today + DAY),
        "yesterday": Span(today - DAY, today),
        "this week": Span(monday, today + DAY),
        "last week": Span(monday - 7 * DAY, monday),
        "this month": Span(first, today + DAY),
        "last month": Span(last_month, first),
        "this year": Span(date(today.year, 1, 1), today + DAY),
        "last year": Span(date(today.year - 1, 1, 1), date(today.year, 1, 1)),
    }
    if text in named:
        return named[text]
    if match := _WEEKDAY.fullmatch(text):
        days_ago = (today.weekday() - _WEEKDAYS.index(match[1])) % 7
        return Span(today - (days_ago or 7) * DAY, today - (days_ago or 7) * DAY + DAY)
    if match := _AGO.fullmatch(text):
        return Span(today - int(match[1]) * DAY, today - int(match[1]) * DAY + DAY)
    if match := _PAST.fullmatch(text):
        return Span(today - int(match[1]) * DAY, today + DAY)
    return None


def _dates(text: str, today: date) -> Iterator[Span]:
    for pattern in _DATES:
        if match := pattern.fullmatch(text):
            parts = match.groupdict()
            name = parts.get("month")
            month = _MONTHS.index(name[:3]) + 1 if name else int(parts["number"])
            year, day = parts.get("year"), int(parts.get("day") or 0)
            years = [int(year)] if year else range(today.year, today.year - 5, -1)
            dates = (_date(each, month, day or 1) for each in years)
            first = next((each for each in dates if each and (year or each <= today)), None)
            if first:
                yield Span(first, first + DAY if day else (first + 31 * DAY).replace(day=1))


def _date(year: int, month: int, day: int) -> date | None:
    try:
        return date(year, month, day)
    except ValueError:
        return None

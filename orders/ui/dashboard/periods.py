"""A range of days: its presets, its form, and its division into the bars of a chart."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, timedelta
from itertools import groupby
from typing import Any

from django import forms

EARLIEST = date(2000, 1, 1)
DEFAULT_PRESET = "30d"
PRESETS = {
    "today": "Today",
    "7d": "7 days",
    "30d": "30 days",
    "month": "This month",
    "last-month": "Last month",
    "12m": "12 months",
}
# The longest range, in days, that is divided by each unit. Longer ones are divided by year.
UNITS = {"day": 45, "week": 190, "month": 4 * 366}


@dataclass(frozen=True, slots=True)
class Period:
    """The days from `first` to `last`, both included."""

    first: date
    last: date

    @property
    def days(self) -> list[date]:
        count = (self.last - self.first).days + 1
        return [self.first + timedelta(days=offset) for offset in range(count)]

    @property
    def unit(self) -> str:
        length = (self.last - self.first).days + 1
        return next((unit for unit, max_days in UNITS.items() if length <= max_days), "year")

    @property
    def query(self) -> dict[str, str]:
        return {"since": self.first.isoformat(), "until": self.last.isoformat()}

    @property
    def label(self) -> str:
        first, last = self.first, self.last
        end = f"{last.day} {last:%b %Y}"
        if first == last:
            return end
        if first.day == 1 and last == _end_of_month(first):
            return f"{first:%B %Y}"
        return f"{first.day} {first:{'%b' if first.year == last.year else '%b %Y'}} – {end}"

    def buckets(self) -> list[Period]:
        """Divide by calendar units. Weeks start on Monday; both ends are cut to this period."""
        unit = self.unit
        groups = (list(days) for _, days in groupby(self.days, lambda day: _start(day, unit)))
        return [Period(days[0], days[-1]) for days in groups]

    def tick(self, unit: str) -> str:
        """Return a bucket's label on the time axis."""
        formats = {"month": f"{self.first:%b %Y}", "year": f"{self.first:%Y}"}
        return formats.get(unit, f"{self.first.day} {self.first:%b}")


def preset_period(name: str, *, today: date) -> Period:
    month = today.replace(day=1)
    if name == "last-month":
        last = month - timedelta(days=1)
        return Period(last.replace(day=1), last)
    firsts = {
        "today": today,
        "7d": today - timedelta(days=6),
        "30d": today - timedelta(days=29),
        "month": month,
        "12m": _end_of_month(month.replace(year=month.year - 1)) + timedelta(days=1),
    }
    return Period(firsts[name], today)


def _start(day: date, unit: str) -> date:
    match unit:
        case "week":
            return day - timedelta(days=day.weekday())
        case "month":
            return day.replace(day=1)
        case "year":
            return day.replace(month=1, day=1)
    return day


def _end_of_month(day: date) -> date:
    return (day.replace(day=28) + timedelta(days=4)).replace(day=1) - timedelta(days=1)


class DayField(forms.DateField):
    widget = forms.DateInput({"type": "date"}, format="%Y-%m-%d")
    input_formats = ["%Y-%m-%d"]
    default_error_messages = {"invalid": "Enter a valid date, such as 2026-01-31."}

    def validate(self, value: date | None) -> None:
        if value is not None and value < EARLIEST:
            raise forms.ValidationError(f"Enter a date in {EARLIEST.year} or later.")


class PeriodForm(forms.Form):
    """A preset or two dates, cleaned into `period`. A range ends today at the latest."""

    range = forms.ChoiceField(
        required=False,
        choices=PRESETS,
        error_messages={"invalid_choice": "Choose one of the listed date ranges."},
    )
    since = DayField(label="Start date", required=False)
    until = DayField(label="End date", required=False)

    def __init__(self, data: Any = None, *, today: date, **options: Any) -> None:
        super().__init__(data, **options)
        self.today = today

    def clean(self) -> dict[str, Any]:
        values = self.cleaned_data
        if self.errors:
            return values
        since, until = values["since"], values["until"]
        if not since and not until:
            preset = values["range"] or DEFAULT_PRESET
            return {"range": preset, "period": preset_period(preset, today=self.today)}
        last = min(until or self.today, self.today)
        first = since or last - timedelta(days=29)
        if until and first > until:
            self.add_error("until", "The end date must be on or after the start date.")
        elif first > self.today:
            self.add_error("since", "The start date must not be in the future.")
        return {"range": "", "period": Period(first, last)}

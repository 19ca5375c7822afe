"""Read dates as shops export them and spreadsheets rewrite them."""

from __future__ import annotations

import re
import unicodedata
from contextlib import suppress
from datetime import date, datetime, time, timedelta, tzinfo
from functools import cache, lru_cache

from orders.base.typed_text import plain_digits

MAX_LENGTH = 60
ORDERS = {"dmy": "Day first", "mdy": "Month first", "ymd": "Year first"}
LANGUAGES = (
    *("en", "de", "de_AT", "fr", "es", "it", "pt", "nl", "sv", "da", "nb"),
    *("pl", "ro", "hu", "tr", "ru"),
)
ADVICE = "Write the date with the year first, such as 2027-01-31."

_TIME = re.compile(
    r"[ t](?P<hour>\d\d?)"
    r"(?:[:.h](?P<minute>\d\d)(?:[:.](?P<second>\d\d)(?:[.,]\d+)?)?|(?= ?[ap]\.? ?m))"
    r" ?(?:(?P<half>[ap])\.? ?m\.?|uhr|uur|h)? ?(?P<offset>z|utc|[+-]\d\d(?::?\d\d)?)?$"
)
# A spreadsheet's count of days, from 2009 to 2119. A cell shows it once it loses its format.
_SERIAL = re.compile(r"(?P<days>[4-7]\d{4})(?:[.,](?P<fraction>\d+))?")
_SERIAL_EPOCH = date(1899, 12, 30)
_DIGITS = {"d": (1, 2), "m": (1, 2), "y": (2, 4)}
_FILLERS = frozenset(
    {"de", "st", "nd", "rd", "th", "at", "à", "um", "kl", "r", "г", *"年月日년월일"}
)


class FileDates:
    """Infers the order of day and month from all of a file's dates. Call `survey` for each."""

    def __init__(self) -> None:
        self._orders = set(ORDERS)

    def survey(self, text: str, *, is_period: bool = False) -> None:
        if is_period:
            for part in split_period(text):
                self.survey(part)
        elif len(text) <= MAX_LENGTH:
            days, _, is_evidence = _parse(text)
            if days and is_evidence:
                self._orders.intersection_update(days)

    def readings(self, text: str, *, zone: tzinfo | None, is_end: bool) -> dict[str, datetime]:
        """Return the time for each order that the file allows. Raises `ValueError`.

        An end is exclusive. Without a time, or at 23:59, it includes the whole of its day.
        """
        days, clock, _ = _parse(text) if len(text) <= MAX_LENGTH else ({}, None, False)
        if not days:
            raise ValueError(ADVICE)
        orders = [order for order in days if order in self._orders]
        if "dmy" in orders and re.match(r"\d+\.", text):
            orders = ["dmy"]  # spreadsheets put the month first only with slashes or hyphens
        zone, extra = (clock and clock.tzinfo) or zone, timedelta()
        if is_end and (clock is None or (clock.hour, clock.minute) == (23, 59)):
            clock, extra = None, timedelta(days=1)
        return {
            order: datetime.combine(days[order] + extra, clock or time(), zone)
            for order in orders or days
        }


def split_period(text: str) -> list[str]:
    """Return both dates of `start/end`, which can have slashes of their own, or else none."""
    parts = text.split("/")
    half, is_odd = divmod(len(parts), 2)
    return [] if is_odd else ["/".join(side).strip() for side in (parts[:half], parts[half:])]


def sale_time_text(moment: datetime, *, is_end: bool) -> str:
    """Name the month, so that the merchant can check how a date was read."""
    if is_end and moment.time() == time():
        moment -= timedelta(minutes=1)
    return f"{moment.day} {moment:%b %Y %H:%M}"


@lru_cache(maxsize=2000)
def _parse(text: str) -> tuple[dict[str, date], time | None, bool]:
    """Return the valid days by order, the time, and whether the order depends on a locale."""
    text = " ".join(unicodedata.normalize("NFKC", plain_digits(text)).lower().lstrip("'").split())
    if serial := _SERIAL.fullmatch(text):
        minutes = min(round(float(f"0.{serial['fraction'] or 0}") * 24 * 60), 24 * 60 - 1)
        days = {"ymd": _SERIAL_EPOCH + timedelta(days=int(serial["days"]))}
        return days, time(*divmod(minutes, 60)) if minutes else None, False
    text = re.sub(r"^(20\d\d)(\d\d)(\d\d)\b", r"\1-\2-\3", text)
    clock = None
    if match := _TIME.search(text):
        try:
            text, clock = text[: match.start()], _clock(match)
        except ValueError:
            return {}, None, False
    parts = [part for part in re.findall(r"\d+|[^\d ,./-]+", text) if part not in _FILLERS]
    if len(parts) == 4 and parts[0] in _names("days"):
        del parts[0]
    if len(parts) != 3:
        return {}, None, False
    is_numeric = all(map(str.isdecimal, parts))
    has_year_first = len(parts[0]) == 4 and parts[0].isdecimal()
    if has_year_first or "年" in text or "년" in text:
        orders = ["ymd"]
    else:
        orders = list(ORDERS) if is_numeric and "-" in text else ["dmy", "mdy"]
    days = {order: day for order in orders if (day := _day(dict(zip(order, parts, strict=True))))}
    return days, clock, is_numeric and len(orders) > 1


def _clock(match: re.Match[str]) -> time:
    hour = int(match["hour"])
    if match["half"] and hour <= 12:
        hour = hour % 12 + (12 if match["half"] == "p" else 0)
    offset = "Z" if match["offset"] in {"z", "utc"} else match["offset"] or ""
    clock = f"{hour:02}:{match['minute'] or '00'}:{match['second'] or '00'}"
    return time.fromisoformat(clock.replace("24:00:00", "23:59:59") + offset)


def _day(parts: dict[str, str]) -> date | None:
    if not parts["m"].isdecimal():
        parts["m"] = str(_names("months").get(parts["m"], ""))
    if all(len(text) in _DIGITS[part] for part, text in parts.items()):
        with suppress(ValueError):
            year = int(parts["y"]) + (2000 if len(parts["y"]) == 2 else 0)
            if year >= 1900:
                # 9999-12-31 stands for "never", and would overflow in another time zone.
                return date(min(year, 9996), int(parts["m"]), int(parts["d"]))
    return None


@cache
def _names(kind: str) -> dict[str, int]:
    """Return the numbers of "months" or "days" by name, except where languages disagree."""
    from babel import Locale  # few files need it

    numbers = {"mrz": {3}} if kind == "months" else {}  # Excel's own abbreviation
    for language in LANGUAGES:
        for width in ("wide", "abbreviated"):
            for number, name in getattr(Locale.parse(language), kind)["format"][width].items():
                for spelling in (name.rstrip("."), name[:3]):
                    numbers.setdefault(spelling.lower(), set()).add(number)
    return {name: found.pop() for name, found in numbers.items() if len(found) == 1}

"""The locales in which buyers read pages and emails. Merchants' pages and the API stay English."""

from __future__ import annotations

import re
from contextlib import AbstractContextManager
from datetime import UTC, date, datetime
from functools import lru_cache

from babel import Locale, localedata
from babel.dates import format_date, format_time
from django.conf import settings
from django.utils import translation
from django.utils.translation import gettext

_TAG = re.compile(r"([a-z]{2})(?:-[a-z]{4})?(?:-([a-z]{2}|\d{3}))?(?:[-.@].*)?")


@lru_cache(maxsize=512)
def supported_locale(tag: str) -> str:
    """Normalise a language tag: `de_at` is `de-AT`. Return "" if it has no translation."""
    match = _TAG.fullmatch(tag.strip().lower().replace("_", "-"))
    if match is None or match[1] not in dict(settings.LANGUAGES):
        return ""
    language, region = match[1], (match[2] or "").upper()
    has_formats = region and localedata.exists(f"{language}_{region}")
    return f"{language}-{region}" if has_formats else language


@lru_cache(maxsize=512)
def requested_locale(tag: str) -> str:
    """Return `supported_locale`, or else the bare language, as `pl`. Return "" if it names none."""
    language = re.split(r"[-_.@]", tag.strip().lower())[0]
    is_language = re.fullmatch("[a-z]{2,3}", language) and localedata.exists(language)
    return supported_locale(tag) or (language if is_language else "")


def first_locale(*tags: str | None) -> str:
    """Return the first tag that has a translation, or else English.

    The last tag is a default, such as the shop's. It does not apply if another names a language:
    a Polish buyer is more likely to read English than the shop's Dutch.
    """
    requested = [requested_locale(tag) for tag in tags[:-1] if tag]
    candidates = requested if any(requested) else tags
    return next(filter(None, (supported_locale(tag) for tag in candidates if tag)), "en")


def use_locale(*tags: str | None) -> AbstractContextManager[None]:
    """Activate `first_locale(*tags)` within a `with` block."""
    return translation.override(first_locale(*tags).lower())


def active_locale() -> str:
    return first_locale(translation.get_language())


def active_formats() -> Locale | None:
    """Return None for English, which uses the same formats as merchants' pages."""
    language, _, region = active_locale().partition("-")
    return None if language == "en" else Locale(language, region or None)


def local_date(day: date) -> str:
    """Format a date, such as `1. März 2027`. Convert a time to the reader's zone first."""
    if (formats := active_formats()) is None:
        return f"{day:%-d %B %Y}"
    text = format_date(day, "long", formats)
    return re.sub(r"^1\b", "1er", text) if formats.language == "fr" else text


def local_time(moment: datetime) -> str:
    """Format a time, such as `1. März 2027 um 14:05 MEZ`. A zone without a name becomes UTC."""
    if not f"{moment:%Z}".isalpha():
        moment = moment.astimezone(UTC)
    time, zone = f"{moment:%H:%M}", f"{moment:%Z}"
    if formats := active_formats():
        time, name = (format_time(moment, form, locale=formats) for form in ("short", "z"))
        zone = name if name.isalpha() and zone != "UTC" else zone
    return gettext("%(date)s, %(time)s") % {"date": local_date(moment), "time": f"{time} {zone}"}


def labelled(label: str, value: str) -> str:
    """Join them with a colon, which French puts a space before."""
    return label + gettext(":") + " " + value

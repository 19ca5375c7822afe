"""Format times in the viewer's time zone, with UTC in a tooltip."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

from django.utils.html import escape
from django.utils.safestring import SafeString

API_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z")


@dataclass(frozen=True, slots=True)
class Clock:
    """Formats times in one zone. All pages use it, so that they always agree."""

    zone: ZoneInfo

    @classmethod
    def of(cls, time_zone: str) -> Clock:
        """Return the clock of a zone of the IANA database."""
        return cls(ZoneInfo(time_zone))

    def brief(self, moment: datetime) -> SafeString:
        """Format to the minute. Add the zone only in the hour that repeats when clocks go back."""
        return self._time_element(moment, "%H:%M" + (" %Z" if self._is_ambiguous(moment) else ""))

    def exact(self, moment: datetime) -> SafeString:
        """Return date, seconds and zone."""
        return self._time_element(moment, "%H:%M:%S %Z")

    def localize(self, text: str) -> SafeString:
        """Escape an API message, and show the RFC 3339 times in it in this zone."""

        def local(match: re.Match[str]) -> str:
            try:
                return self.brief(datetime.fromisoformat(match[0]))
            except ValueError, OverflowError:  # a message can quote a client's text
                return match[0]

        return SafeString(API_TIME.sub(local, escape(text)))

    def _time_element(self, moment: datetime, clock_format: str) -> SafeString:
        local, absolute = moment.astimezone(self.zone), moment.astimezone(UTC)
        iso = absolute.isoformat(timespec="milliseconds").removesuffix("+00:00")
        text = escape(local.strftime(f"{local.day} %b %Y, {clock_format}"))
        return SafeString(
            f'<time datetime="{iso}Z" title="{iso[:10]} {iso[11:19]} UTC">{text}</time>'
        )

    def _is_ambiguous(self, moment: datetime) -> bool:
        local = moment.astimezone(self.zone)
        return local.replace(fold=0).utcoffset() != local.replace(fold=1).utcoffset()

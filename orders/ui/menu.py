"""The menu in the header of every page, on both web faces."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class MenuItem:
    """A place in the menu. `section` is what the pages below it call it, if there are any."""

    words: str
    address: str
    section: str = ""
    pending: int = 0  # requests that wait for approval


@dataclass(frozen=True, slots=True)
class Menu:
    """What stands in the header, and what opens under "More"."""

    items: list[MenuItem]
    more: list[MenuItem]

    @classmethod
    def of(cls, items: list[MenuItem], *, shown: int) -> Menu:
        """Return a menu whose first items are `shown`."""
        return cls(items[:shown], items[shown:])

"""The countries that a buyer chooses from."""

from __future__ import annotations

from orders.base.geography.countries import countries, fold
from orders.base.locales import active_formats


def local_countries() -> list[tuple[str, str]]:
    """Return each code with its name in the active language, in the order of those names."""
    names = formats.territories if (formats := active_formats()) else {}
    choices = ((code, names.get(code, country.name)) for code, country in countries().items())
    return sorted(choices, key=lambda choice: fold(choice[1]))

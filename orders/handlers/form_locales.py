"""The buyer's language, as providers' forms name it.

Never send it with a charge: a retry can run in another language, and must not differ.
"""

from __future__ import annotations

from babel.core import get_global

from orders.base.locales import active_locale


def form_language() -> str:
    return active_locale().partition("-")[0]


def form_locale() -> str:
    """Return the language with its main region: providers know `de-DE`, but not `de-AT`."""
    language, _, region = get_global("likely_subtags")[form_language()].split("_")
    return f"{language}-{region}"

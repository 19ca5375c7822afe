"""The legal pages of a shop that buyers' pages and emails link to."""

from __future__ import annotations

from collections.abc import Mapping

from django.utils.translation import gettext, gettext_noop

LINK_NAMES = {
    "terms": gettext_noop("Terms"),
    "privacy": gettext_noop("Privacy policy"),
    "returns": gettext_noop("Returns"),
    "withdrawal": gettext_noop("Withdrawal notice"),
    "imprint": gettext_noop("Imprint"),
}


def labelled_links(links: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return the label, in the active language, and the URL of each link that is set."""
    return [(gettext(label), links[name]) for name, label in LINK_NAMES.items() if name in links]

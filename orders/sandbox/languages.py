"""Translate the simulators' fields and pages from Sarvex's catalogues, without Django."""

from __future__ import annotations

import gettext
from collections.abc import Callable
from pathlib import Path

CATALOGUES = Path(__file__).parents[1] / "locale"
LANGUAGES = ("en", *sorted(path.parent.name for path in CATALOGUES.glob("*/LC_MESSAGES")))


def language_of(*preferences: object) -> str:
    """Return the first translated language among locales and `Accept-Language` headers."""
    tags = ",".join(text for text in preferences if isinstance(text, str)).lower().split(",")
    return next((code for tag in tags if (code := tag.strip()[:2]) in LANGUAGES), "en")


def gettext_in(language: str) -> Callable[[str], str]:
    return gettext.translation("django", CATALOGUES, [language], fallback=True).gettext

"""Normalise free text before it goes to a provider."""

from __future__ import annotations

import re

# Whitespace, control characters and lone surrogates.
_SEPARATORS = re.compile(r"[\s\x00-\x1f\x7f-\x9f\ud800-\udfff]+")


def single_line(text: str | None) -> str:
    return _SEPARATORS.sub(" ", text or "").strip()

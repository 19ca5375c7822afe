"""Normalise free text before it is stored or goes to a provider."""

from __future__ import annotations

import re

MAX_NOTE_LENGTH = 500
# Whitespace, control characters and lone surrogates.
_SEPARATORS = re.compile(r"[\s\x00-\x1f\x7f-\x9f\ud800-\udfff]+")
_CONTROLS = re.compile(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]")


def single_line(text: str | None) -> str:
    return _SEPARATORS.sub(" ", text or "").strip()


def plain_lines(text: str) -> str:
    """Return trimmed text whose only control character is the line feed."""
    return _CONTROLS.sub(" ", "\n".join(text.splitlines())).strip()

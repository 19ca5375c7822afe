"""Recognise identifiers that a spreadsheet has rewritten because it took them for numbers."""

from __future__ import annotations

import re

FORMAT_AS_TEXT = "Format the column as text and copy the number from its source again."

_DAMAGE = {
    r"\d(?:[.,]\d+E[+-]?|E\+)\d{1,3}": "was shortened to scientific notation by a spreadsheet",
    r"\d{6,}[.,]0+": "was given decimals by a spreadsheet",
    r"\d{1,3}([.,'’])\d{3}(?:\1\d{3})+(?:[.,]0+)?": "was given separators by a spreadsheet",
    r"#(?:N/A|NV|REF!|VALUE!|NAME\?|DIV/0!|NUM!|NULL!|SPILL!|ERROR!|##+)": "is a spreadsheet error",
}
# Spreadsheets keep 15 significant digits, and 6 in a CSV file with scientific notation.
_ROUNDED = re.compile(r"\d{15}0{3,}|\d{6}0{5,}")


def damage(text: str) -> str:
    """Return a message that starts with the value if it is certainly damaged, or ""."""
    text = text.strip()
    for pattern, cause in _DAMAGE.items():
        if re.fullmatch(pattern, text, re.IGNORECASE):
            return f"{text} {cause}. {FORMAT_AS_TEXT}"
    return ""


def may_be_rounded(text: str) -> bool:
    """Whether a long number ends in so many zeros that a spreadsheet probably dropped digits."""
    return _ROUNDED.fullmatch(text) is not None

"""Recognise identifiers that a spreadsheet has rewritten because it took them for numbers."""

from __future__ import annotations

import re

FORMAT_AS_TEXT = "Format the column as text and copy the number from its source again."
# These stand for cells of a workbook that have no usable value.
UNCALCULATED, DATE_AS_IDENTIFIER = "#FORMULA!", "#DATE!"

_CELL_ERRORS = {
    **dict.fromkeys(
        ("#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#SPILL!"),
        "This is a formula error. Correct the formula.",
    ),
    UNCALCULATED: "The formula has no saved result. Recalculate the workbook and save it again.",
    DATE_AS_IDENTIFIER: f"A spreadsheet has turned this into a date. {FORMAT_AS_TEXT}",
}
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


def formula_error(text: str) -> str:
    """Return what to do about a cell that has an error in place of its value, or ""."""
    return _CELL_ERRORS.get(text, "")


def may_be_rounded(text: str) -> bool:
    """Whether a long number ends in so many zeros that a spreadsheet probably dropped digits."""
    return _ROUNDED.fullmatch(text) is not None

"""Recognise identifiers that a spreadsheet has rewritten because it took them for numbers."""

from __future__ import annotations

import re

from orders.base.typed_text import plain_digits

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
_FORMATTED = re.compile(r"(\d{1,3}([.,'’\s])\d{3}(?:\2\d{3})*|\d+)(?:[.,]0+)?")
_SCIENTIFIC = re.compile(r"(\d)[.,](\d+)E\+(\d\d?)", re.IGNORECASE)


def damage(text: str) -> str:
    """Return a message that starts with the value if it is certainly damaged, or ""."""
    text = text.strip()
    for pattern, cause in _DAMAGE.items():
        if re.fullmatch(pattern, text, re.IGNORECASE):
            return f"{text} {cause}. {FORMAT_AS_TEXT}"
    return ""


def restored_number(text: str) -> str:
    """Return 1001 for `1001.0`, `1,001` or `1.001E+03`, and the text if digits may be lost."""
    if match := _FORMATTED.fullmatch(plain_digits(text)):
        digits = re.sub(r"\D", "", match[1])
    elif (match := _SCIENTIFIC.fullmatch(text)) and len(match[2]) == int(match[3]):
        digits = match[1] + match[2]
    else:
        return text
    return digits if len(digits) <= 15 else text


def formula_error(text: str) -> str:
    """Return what to do about a cell that has an error in place of its value, or ""."""
    return _CELL_ERRORS.get(text, "")


def may_be_rounded(text: str) -> bool:
    """Whether a long number ends in so many zeros that a spreadsheet probably dropped digits."""
    return _ROUNDED.fullmatch(text) is not None

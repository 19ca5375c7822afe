"""Checks of a tracking number. Carriers' formats vary, so none is required."""

from __future__ import annotations

from orders.base.spreadsheets.spreadsheet_damage import damage, may_be_rounded
from orders.base.typed_text import plain_digits
from orders.errors import Invalid


def tracking_error(tracking_number: str) -> str:
    """Return why this cannot be a tracking number, or ""."""
    cause = damage(tracking_number)
    return cause and f"The tracking number {cause}"


def tracking_warning(tracking_number: str) -> str:
    """Return why a user should check this tracking number, or ""."""
    if may_be_rounded(tracking_number):
        return "The tracking number ends in many zeros. A spreadsheet may have rounded it."
    return ""


def plain_number(tracking_number: str | None) -> str:
    """Return a number for comparison. Saving a file in a spreadsheet drops its leading zeros."""
    number = "".join((tracking_number or "").split()).upper()
    return number.lstrip("0") or number


def clean_tracking_number(typed: str | None) -> str | None:
    """Return the number as carriers read it. Raises `Invalid` if a spreadsheet has damaged it."""
    number = plain_digits(typed or "").strip()
    if message := tracking_error(number):
        raise Invalid(message, errors={"tracking_number": [message]})
    return number or None

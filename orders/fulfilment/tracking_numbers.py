"""Checks of a tracking number. Carriers' formats vary, so none is required."""

from __future__ import annotations

from orders.base.spreadsheets.spreadsheet_damage import damage, may_be_rounded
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


def check_tracking_number(tracking_number: str | None) -> None:
    """Raise `Invalid` for a tracking number that a spreadsheet has damaged."""
    if message := tracking_error(tracking_number or ""):
        raise Invalid(message, errors={"tracking_number": [message]})

"""Identify the database constraint behind an integrity error."""

from __future__ import annotations

from django.db import IntegrityError
from psycopg import Error


def violated_constraint(error: IntegrityError) -> str:
    """Return the name of the violated constraint, or an empty string."""
    cause = error.__cause__
    return (cause.diag.constraint_name or "") if isinstance(cause, Error) else ""

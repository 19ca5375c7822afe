"""The rules that the database holds, by the names that it refuses with."""

from __future__ import annotations

from django.db import IntegrityError
from psycopg import Error


def violated_rule(error: IntegrityError) -> str:
    """Return the name of the constraint that refused a statement, or nothing."""
    cause = error.__cause__
    return (cause.diag.constraint_name or "") if isinstance(cause, Error) else ""

"""Back-office actions that tests of several folders take."""

from __future__ import annotations


def mark_failed(user, operation_id):
    """Resolve an unknown operation as failed, through its form, and return the next page."""
    return user.do(
        f"/admin/orders/operation/{operation_id}/settle/",
        verdict="failed",
        reason="The provider's dashboard shows nothing",
        accept_late_completion="on",
    )

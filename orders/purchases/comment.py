"""Add a comment to a purchase, or mark a comment as followed up."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.models import MutationAttempt
from audit.record import record, single_phase_entry
from orders.errors import Invalid, first_or_404
from orders.models import CheckoutSession, Comment


@transaction.atomic(durable=True)
def comment(
    *,
    comment_id: str,
    checkout: CheckoutSession,
    text: str,
    follow_up_at: datetime | None,
    is_by_staff: bool,
    actor: str,
    now: datetime,
) -> None:
    """Add a comment. A retry with the same `comment_id` has no effect.

    Raises:
        Invalid: the text is empty.
    """
    if not text.strip():
        raise Invalid("A comment cannot be empty.", errors={"text": ["Enter a comment."]})
    row, is_new = Comment.objects.get_or_create(
        id=comment_id,
        defaults={
            "merchant_id": checkout.merchant_id,
            "checkout": checkout,
            "is_by_staff": is_by_staff,
            "author": actor,
            "text": text.strip(),
            "created_at": now,
            "follow_up_at": follow_up_at,
        },
    )
    if is_new:
        record([_audit_entry(row, "comment", actor=actor, now=now)])


@transaction.atomic(durable=True)
def follow_up(
    *, comment_id: str, checkout: CheckoutSession, is_by_staff: bool, actor: str, now: datetime
) -> None:
    """Mark a comment as followed up, unless it already is.

    Raises:
        NotFound: the purchase has no such comment with a follow-up date and this `is_by_staff`.
    """
    comments = Comment.objects.select_for_update().exclude(follow_up_at=None)
    rows = comments.filter(id=comment_id, checkout=checkout, is_by_staff=is_by_staff)
    row = first_or_404(rows, "No such comment.")
    if row.followed_up_at is None:
        row.followed_up_at, row.followed_up_by = now, actor
        row.save(update_fields=["followed_up_at", "followed_up_by"])
        record([_audit_entry(row, "follow_up", actor=actor, now=now)])


def _audit_entry(row: Comment, mutation_type: str, *, actor: str, now: datetime) -> MutationAttempt:
    """Omit the comment's text, because merchants can read the audit log too."""
    return single_phase_entry(
        mutation_type,
        now=now,
        merchant_id=row.merchant_id,
        checkout_session_id=row.checkout_id,
        actor=actor,
        handler_response={"comment": row.id},
    )

"""Comment on a purchase, and say that a comment was followed up."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.models import MutationAttempt
from audit.record import line_at_once, record
from orders.errors import Invalid, NotFound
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
    """Note something about a purchase, once for the comment's id.

    Raises:
        Invalid: nothing was written.
    """
    if not text.strip():
        raise Invalid("A comment cannot be empty.", errors={"text": ["Enter a comment."]})
    written, is_new = Comment.objects.get_or_create(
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
        record([_line(written, "comment", actor=actor, now=now)])


@transaction.atomic(durable=True)
def follow_up(
    *, comment_id: str, checkout: CheckoutSession, is_by_staff: bool, actor: str, now: datetime
) -> None:
    """Say that a purchase was looked at again as a comment asks; the first who says so stands.

    Raises:
        NotFound: the purchase has no such comment of that side.
    """
    comments = Comment.objects.select_for_update().exclude(follow_up_at=None)
    found = comments.filter(id=comment_id, checkout=checkout, is_by_staff=is_by_staff).first()
    if found is None:
        raise NotFound("No such comment.")
    if found.followed_up_at is None:
        found.followed_up_at, found.followed_up_by = now, actor
        found.save(update_fields=["followed_up_at", "followed_up_by"])
        record([_line(found, "follow_up", actor=actor, now=now)])


def _line(about: Comment, mutation_type: str, *, actor: str, now: datetime) -> MutationAttempt:
    """Return the line of the audit log. Merchants read it too, so it has nothing of the text."""
    return line_at_once(
        mutation_type,
        now=now,
        merchant_id=about.merchant_id,
        checkout_session_id=about.checkout_id,
        actor=actor,
        handler_response={"comment": about.id},
    )

"""Comments on purchases, as one side sees them: staff, or the people of a merchant."""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime

from django.db.models import QuerySet

from orders.models import Comment


def comments_on(checkout_id: str, *, is_by_staff: bool) -> QuerySet[Comment]:
    """Return one side's comments on a purchase, newest first."""
    comments = Comment.objects.filter(checkout=checkout_id, is_by_staff=is_by_staff)
    return comments.order_by("-created_at", "-id")


def due_follow_ups(
    merchants: Collection[str] | None, now: datetime, *, is_by_staff: bool
) -> QuerySet[Comment]:
    """Return one side's comments whose follow-up date has come, the longest due first.

    `merchants` are whose purchases they are on, None for everybody's.
    """
    comments = Comment.objects.all()
    if merchants is not None:
        comments = comments.filter(merchant__in=merchants)
    due = comments.filter(
        is_by_staff=is_by_staff,
        follow_up_at__lte=now,
        followed_up_at__isnull=True,
    )
    return due.order_by("follow_up_at", "id")

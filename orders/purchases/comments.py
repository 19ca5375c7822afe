"""Read comments on purchases. Staff and merchants each see only their own comments."""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime

from django.db.models import QuerySet

from orders.models import Comment


def comments_on(checkout_id: str, *, is_by_staff: bool) -> QuerySet[Comment]:
    """Return the staff's or the merchant's comments on a purchase, newest first."""
    comments = Comment.objects.filter(checkout=checkout_id, is_by_staff=is_by_staff)
    return comments.order_by("-created_at", "-id")


def due_follow_ups(
    merchants: Collection[str] | None, now: datetime, *, is_by_staff: bool
) -> QuerySet[Comment]:
    """Return the staff's or the merchant's comments that are due for follow-up, earliest first.

    `merchants` is None for all merchants.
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

"""Users' comments on purchases, with optional follow-up reminders."""

from __future__ import annotations

from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.checkouts import CheckoutSession
from orders.models.merchants import merchant_foreign_key


class Comment(models.Model):
    """A note about a purchase. Its text cannot be edited.

    Staff and the merchant's users each see only their own side's comments, according to
    `is_by_staff`. A follow-up is due from `follow_up_at` until `followed_up_at` is set.
    """

    # Fixed for each form, so that submitting the form twice creates one comment.
    id = models.CharField(primary_key=True, max_length=40)
    merchant = merchant_foreign_key("comments")
    checkout = models.ForeignKey(
        CheckoutSession, on_delete=models.PROTECT, related_name="comments", db_index=False
    )
    is_by_staff = models.BooleanField()
    author = models.CharField(max_length=255)
    text = models.CharField(max_length=2000)
    created_at = models.DateTimeField(db_default=Now())
    follow_up_at = models.DateTimeField(null=True)
    followed_up_at = models.DateTimeField(null=True)
    followed_up_by = models.CharField(max_length=255, blank=True, default="")

    class Meta:
        constraints = [
            models.CheckConstraint(condition=~Q(text=""), name="comments_say_something"),
            models.CheckConstraint(
                condition=Q(followed_up_at__isnull=True, followed_up_by="")
                | (
                    Q(followed_up_at__isnull=False, follow_up_at__isnull=False)
                    & ~Q(followed_up_by="")
                ),
                name="follow_ups_say_by_whom_and_when",
            ),
        ]
        indexes = [
            models.Index(fields=["checkout", "created_at"], name="comments_of_a_purchase"),
            models.Index(
                fields=["is_by_staff", "follow_up_at"],
                condition=Q(follow_up_at__isnull=False, followed_up_at__isnull=True),
                name="comments_to_follow_up",
            ),
        ]

    def __str__(self) -> str:
        return self.id

    @property
    def needs_follow_up(self) -> bool:
        """Whether the comment has an outstanding follow-up."""
        return self.follow_up_at is not None and self.followed_up_at is None

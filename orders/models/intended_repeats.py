"""Apparent duplicate purchases that a user has confirmed as intentional."""

from __future__ import annotations

from django.db import models
from django.db.models import F, Q
from django.db.models.functions import Now

from orders.models.checkouts import CheckoutSession
from orders.models.merchants import merchant_foreign_key


class IntendedRepeat(models.Model):
    """A pair of purchases that is excluded from duplicate detection.

    Each pair is stored once: `first` has the smaller id.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("intended_repeats")
    first = models.ForeignKey(
        CheckoutSession, on_delete=models.PROTECT, related_name="+", db_index=False
    )
    second = models.ForeignKey(CheckoutSession, on_delete=models.PROTECT, related_name="+")
    confirmed_by = models.CharField(max_length=255)
    confirmed_at = models.DateTimeField(db_default=Now())
    reason = models.CharField(max_length=500)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["first", "second"], name="one_intended_repeat_per_pair"
            ),
            models.CheckConstraint(
                condition=Q(first__lt=F("second")), name="intended_repeats_are_written_in_one_way"
            ),
            models.CheckConstraint(
                condition=~Q(confirmed_by="") & ~Q(reason=""),
                name="intended_repeats_say_who_and_why",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.first_id} {self.second_id}"

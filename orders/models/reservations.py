"""Reservations: the part of a mandate that each operation holds or has spent."""

from __future__ import annotations

from django.db import models
from django.db.models import F, Q

from audit.quick_init import QuickInit
from orders.models.mandates import Mandate
from orders.models.operations import Operation

# Reservations with spending that bypassed the limit check, and so can exceed a limit.
UNCHECKED = Q(is_unapproved=True) | Q(late__gt=0) | Q(spent__gt=F("amount"))


class Reservation(QuickInit):
    """One operation's use of a mandate, in minor units. The operation's subject lock guards it.

    No constraint keeps spending within the limits: money that has moved is always recorded.
    """

    class State(models.TextChoices):
        HELD = "held"
        SPENT = "spent"
        RELEASED = "released"

    operation = models.OneToOneField(
        Operation, on_delete=models.PROTECT, related_name="reservation", primary_key=True
    )
    # Copied from the operation, whose constraint checks it.
    mandate = models.ForeignKey(
        Mandate,
        on_delete=models.PROTECT,
        related_name="reservations",
        db_index=False,
        db_constraint=False,
    )
    # The date of acceptance in the mandate's time zone. Later changes count towards the same day.
    day = models.DateField()
    amount = models.BigIntegerField()
    held = models.BigIntegerField()
    spent = models.BigIntegerField(default=0)
    # Money that moved after the operation had ended, until a later attempt recovers it.
    late = models.BigIntegerField(default=0)
    # False for an increase of an earlier purchase, which `max_purchases` has counted already.
    is_purchase = models.BooleanField(default=True)
    # The money had already moved when it was recorded.
    is_unapproved = models.BooleanField(default=False)
    created_at = models.DateTimeField()
    updated_at = models.DateTimeField()
    # When its spent amount last rose; set by the trigger `reservations_say_when_spent`.
    spent_at = models.DateTimeField(null=True)

    class Meta:
        constraints = [
            models.CheckConstraint(
                condition=Q(amount__gte=1, held__gte=0, spent__gte=0, late__gte=0),
                name="reservations_are_never_negative",
            ),
        ]
        indexes = [
            models.Index(fields=["mandate", "-operation"], name="reservations_by_time"),
            models.Index(fields=["mandate", "spent_at"], name="reservations_by_spending"),
            models.Index(fields=["mandate"], condition=Q(held__gt=0), name="reservations_held"),
            models.Index(fields=["mandate"], condition=UNCHECKED, name="reservations_unchecked"),
        ]

    def __str__(self) -> str:
        return f"{self.operation_id} ({self.state})"

    @property
    def total_spent(self) -> int:
        """The amount spent, including `late`."""
        return self.spent + self.late

    @property
    def state(self) -> str:
        if self.held:
            return self.State.HELD
        return self.State.SPENT if self.total_spent else self.State.RELEASED


class MandateDay(models.Model):
    """The sums of a mandate's reservations for one day, so a limit check reads few rows.

    Only the triggers on reservations and `LostSpend` write it. They run at commit, so this row
    is always the last lock that a transaction takes.
    """

    id = models.BigAutoField(primary_key=True)
    mandate = models.ForeignKey(
        Mandate, on_delete=models.PROTECT, related_name="days", db_index=False
    )
    day = models.DateField()
    held = models.BigIntegerField()
    spent = models.BigIntegerField()
    purchases = models.BigIntegerField()  # held or spent

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["mandate", "day"], name="one_sum_per_mandate_and_day"),
        ]

    def __str__(self) -> str:
        return f"{self.mandate_id} on {self.day}"

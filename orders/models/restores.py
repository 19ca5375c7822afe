"""Records that keep a database restore from reviving access, a spent budget or a paid cart."""

from __future__ import annotations

from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.mandates import Mandate
from orders.models.merchants import Merchant


class Revocation(models.Model):
    """A change that took access or data away. It is also logged outside the database.

    The row commits with the change, so a log entry without a row was lost. Rows are never pruned.
    """

    id = models.UUIDField(primary_key=True)
    kind = models.CharField(max_length=40)
    merchant_id = models.CharField(max_length=100)  # empty for a user's account
    details = models.JSONField()
    created_at = models.DateTimeField(db_default=Now())
    # A worker has written it to its own log too.
    is_copied = models.BooleanField(default=False)
    # It was lost, and has not been applied again yet.
    is_pending = models.BooleanField(default=False)
    # The addresses of the accounts that a pending erasure has closed. They are never logged.
    emails = models.JSONField(default=list)

    class Meta:
        indexes = [
            models.Index(
                fields=["created_at"],
                condition=Q(is_copied=False) | Q(is_pending=True),
                name="unfinished_revocations",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.kind} of {self.created_at:%F %T} UTC"


class LostSpend(models.Model):
    """A payment or payout under a mandate that the provider has, and whose reservation was lost.

    A trigger adds it to `MandateDay`. `amount` becomes 0 once a reservation counts it again.
    """

    id = models.BigAutoField(primary_key=True)
    mandate = models.ForeignKey(Mandate, on_delete=models.PROTECT, related_name="+", db_index=False)
    operation_name = models.CharField(max_length=64)
    reference = models.CharField(max_length=255)
    day = models.DateField()
    amount = models.BigIntegerField()
    livemode = models.BooleanField(null=True)  # null if the provider's mode is unknown

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["operation_name", "reference"], name="lost_spends_count_once"
            ),
        ]

    def __str__(self) -> str:
        return self.reference


class LostPeriod(models.Model):
    """A period whose commits may be lost, and for which payments were paused. Never pruned."""

    id = models.BigAutoField(primary_key=True)
    since = models.DateTimeField()
    until = models.DateTimeField()
    # How Sarvex noticed the loss; empty if an operator reported it.
    evidence = models.TextField(blank=True)

    def __str__(self) -> str:
        return f"{self.since:%F %T} to {self.until:%F %T} UTC"


class UnreadPeriod(models.Model):
    """A lost period that has yet to be read from a provider, which stays paused until then."""

    id = models.BigAutoField(primary_key=True)
    # A constraint would make the migration lock a second table.
    merchant = models.ForeignKey(
        Merchant,
        on_delete=models.PROTECT,
        related_name="unread_periods",
        db_index=False,
        db_constraint=False,
    )
    handler = models.CharField(max_length=40)
    since = models.DateTimeField()
    closed_at = models.DateTimeField()
    read_until = models.DateTimeField(null=True)
    # Why the last attempt stopped, and when the provider's lists should cover the period.
    obstacle = models.TextField(blank=True, default="", db_default="")
    expected_at = models.DateTimeField(null=True)

    def __str__(self) -> str:
        return f"{self.merchant_id}:{self.handler}"

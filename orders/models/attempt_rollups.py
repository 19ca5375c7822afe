"""Precomputed counts of payment attempts and retries, for the dashboard."""

from __future__ import annotations

from django.db import models

from orders.models.merchants import merchant_foreign_key


class AttemptRollup(models.Model):
    """A merchant's counts in one currency for the quarter of an hour from `begins_at`.

    Every time zone's days consist of whole quarter hours, so a merchant can change its zone.
    Rows never change.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("+", on_delete=models.CASCADE)
    begins_at = models.DateTimeField()
    currency = models.CharField(max_length=3)
    succeeded = models.PositiveIntegerField()
    declined = models.PositiveIntegerField()
    retries = models.PositiveIntegerField()
    # The part of each count that was in test mode.
    test_succeeded = models.IntegerField(default=0, db_default=0)
    test_declined = models.IntegerField(default=0, db_default=0)
    test_retries = models.IntegerField(default=0, db_default=0)
    # The ids of the charges that had no outcome yet. Readers look them up.
    unfinished = models.JSONField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "begins_at", "currency"],
                name="one_attempt_rollup_per_period_and_currency",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} {self.begins_at} {self.currency}"


class AttemptRollupCursor(models.Model):
    """A merchant's rollup progress: all attempts before `rolled_until` are counted.

    Request log entries before `retries_since` were already past their retention when the rollups
    were computed.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("+", on_delete=models.CASCADE)
    rolled_until = models.DateTimeField()
    retries_since = models.DateTimeField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant"], name="one_attempt_cursor_per_merchant"),
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} until {self.rolled_until}"

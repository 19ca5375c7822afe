"""Checkpoints of manually started reconciliation runs."""

from __future__ import annotations

from django.db import models

from orders.models.merchants import merchant_foreign_key


class ComparisonRun(models.Model):
    """An unfinished reconciliation of one day. If interrupted, it resumes at `compared_until`.

    The counts cover the period up to that time. The row is deleted when the run finishes, so the
    next run starts from the beginning.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("comparison_runs")
    handler = models.CharField(max_length=40)
    begins_at = models.DateTimeField()
    compared_until = models.DateTimeField()
    read = models.PositiveBigIntegerField(default=0)
    ours = models.PositiveBigIntegerField(default=0)
    for_a_person = models.PositiveBigIntegerField(default=0)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler", "begins_at"], name="one_unfinished_run_per_day"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} at {self.handler} on {self.begins_at:%F}"

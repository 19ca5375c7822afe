"""Findings: stored anomalies, tracked from detection until they end."""

from __future__ import annotations

from django.db import models
from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from orders.models.merchants import merchant_foreign_key


class Finding(models.Model):
    """One occurrence of an anomaly.

    `subject` is the id of the affected order, operation or provider payment. `detail` describes the
    anomaly to users, `evidence` holds the related ids, and `occurred_at` is when it arose.

    Each run that detects the anomaly sets `last_seen_at` to the run's start time. The finding ends
    when a complete run no longer detects it; a missing or incomplete run proves nothing. A user can
    close it earlier, which hides it until its content changes.
    """

    class End(models.TextChoices):
        """Why a finding ended."""

        GONE = "gone"  # a complete run no longer detected it
        MENDED = "mended"  # the reconciliation that detected it synced the provider's state
        CHANGED = "changed"  # it changed after being closed, so a new finding replaces it
        LAPSED = "lapsed"  # too old for any run to check; not necessarily fixed

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("findings")
    kind = models.CharField(max_length=40)
    subject = models.CharField(max_length=255)
    detail = models.TextField()
    evidence = models.JSONField(default=dict)
    occurred_at = models.DateTimeField()
    first_seen_at = models.DateTimeField(db_default=Now())
    last_seen_at = models.DateTimeField(db_default=Now())
    ended_at = models.DateTimeField(null=True)
    ended_as = models.CharField(max_length=10, choices=End, blank=True, default="")
    closed_at = models.DateTimeField(null=True)
    closed_by = models.CharField(max_length=255, blank=True, default="")
    closed_because = models.TextField(blank=True, default="")

    class Meta:
        permissions = [("close_finding", "Can close findings")]
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "kind", "subject"],
                condition=Q(ended_at__isnull=True),
                name="one_present_finding_per_subject",
            ),
            models.CheckConstraint(
                condition=Q(ended_at__isnull=True, ended_as="")
                | (Q(ended_at__isnull=False) & ~Q(ended_as="")),
                name="ended_findings_say_why",
            ),
            models.CheckConstraint(
                condition=Q(closed_at__isnull=True, closed_by="", closed_because="")
                | (Q(closed_at__isnull=False) & ~Q(closed_by="") & ~Q(closed_because="")),
                name="closed_findings_say_who_and_why",
            ),
        ]
        indexes = [
            models.Index(
                fields=["ended_at"], condition=Q(ended_at__isnull=False), name="ended_findings"
            ),
            models.Index(
                fields=["kind", "-occurred_at", "-subject"],
                condition=Q(ended_at__isnull=True, closed_at__isnull=True),
                name="open_findings_by_time",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.kind} {self.subject}"

    @classmethod
    def present(cls) -> QuerySet[Finding]:
        """Return the findings that have not ended, including closed ones."""
        return cls.objects.filter(ended_at=None)

    @classmethod
    def still_open(cls) -> QuerySet[Finding]:
        """Return the findings that need review."""
        return cls.present().filter(closed_at=None)

    @property
    def is_open(self) -> bool:
        """Whether the finding still needs review."""
        return self.ended_at is None and self.closed_at is None


class AnomalyRun(models.Model):
    """The start time of the latest complete check for one kind of anomaly.

    Anomalies that arose before that time are recorded as findings.
    """

    kind = models.CharField(primary_key=True, max_length=40)
    began_at = models.DateTimeField()

    def __str__(self) -> str:
        return f"{self.kind} at {self.began_at:%F %T}"

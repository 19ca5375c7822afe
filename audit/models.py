"""Models for the audit log and its hash chain. Entries are immutable until they are pruned."""

from __future__ import annotations

from django.db import models
from django.db.models.fields.json import KT
from django.db.models.functions import Cast, Now
from django.db.models.lookups import Exact

from audit.quick_init import QuickInit

MANDATE_ID = KT("handler_response__mandate_id")
# A mandate's changes and denials, without the entries of its operations.
IS_MANDATE_ENTRY = models.Q(operation_id="", handler_response__has_key="mandate_id")
STORE_NUMBER = Cast(KT("handler_response__number"), models.TextField())
# The `error_message` of an entry whose text is a `Note`.
NOTED = "[note]"


class MutationAttempt(QuickInit):
    """An audit entry for one phase of an attempted change.

    An attempt has an entry for each phase that it reached: `attempted` in the transaction that
    accepted it, `unresolved` if its outcome was unknown, and `completed` in the transaction that
    applied or rejected it. Later entries repeat the earlier ones' data, so the newest entry of a
    `mutation_id` describes the whole attempt.

    Ids are plain columns, not foreign keys, so that an entry outlives the rows that it refers to.
    """

    class Phase(models.TextChoices):
        """The attempt's progress when the entry was written."""

        ATTEMPTED = "attempted"
        UNRESOLVED = "unresolved"
        COMPLETED = "completed"

    id = models.BigAutoField(primary_key=True)
    mutation_id = models.CharField(max_length=40)
    phase = models.CharField(max_length=12, choices=Phase)
    mutation_type = models.CharField(max_length=40)
    merchant_id = models.CharField(max_length=64)
    checkout_session_id = models.CharField(max_length=64, blank=True, default="")
    order_id = models.CharField(max_length=64, blank=True, default="")
    operation_id = models.CharField(max_length=64, blank=True, default="")
    idempotency_key = models.CharField(max_length=255, blank=True, default="")
    generation = models.PositiveIntegerField(default=0)
    actor = models.CharField(max_length=255)
    attempted_at = models.DateTimeField()
    completed_at = models.DateTimeField(null=True)
    local_status = models.CharField(max_length=20)
    from_status = models.CharField(max_length=20, blank=True, default="")
    to_status = models.CharField(max_length=20, blank=True, default="")
    preconditions = models.JSONField(default=list)
    handler_response = models.JSONField(default=dict)
    error_message = models.TextField(blank=True, default="")
    retry_count = models.PositiveIntegerField(default=0)
    request_id = models.CharField(max_length=128, blank=True, default="")
    traceparent = models.CharField(max_length=128, blank=True, default="")
    recorded_at = models.DateTimeField(db_default=Now())

    class Meta:
        verbose_name = "mutation attempt"
        constraints = [
            models.UniqueConstraint(
                fields=["mutation_id", "phase"], name="one_line_per_attempt_and_phase"
            ),
            models.CheckConstraint(
                condition=Exact(models.Q(phase="completed"), models.Q(completed_at__isnull=False)),
                name="completed_lines_say_when",
            ),
        ]
        indexes = [
            models.Index(fields=["merchant_id", "mutation_id"], name="trail_of_a_merchant"),
            models.Index(
                fields=["order_id", "mutation_id"],
                name="trail_of_an_order",
                condition=~models.Q(order_id=""),
            ),
            models.Index(
                fields=["merchant_id", "idempotency_key", "mutation_id"],
                name="trail_of_a_key",
                condition=~models.Q(idempotency_key=""),
            ),
            models.Index(
                fields=["request_id"],
                name="trail_of_a_request",
                condition=~models.Q(request_id=""),
            ),
            models.Index(
                MANDATE_ID,
                "local_status",
                "mutation_id",
                name="trail_of_a_mandate",
                condition=IS_MANDATE_ENTRY,
            ),
            models.Index(
                STORE_NUMBER,
                name="entries_by_store_number",
                condition=models.Q(mutation_type="store_order"),
            ),
        ]

    def __str__(self) -> str:
        return f"{self.mutation_type} {self.local_status} by {self.actor}"

    @property
    def message(self) -> str:
        """The error message, or the user's note."""
        note = self.error_message == NOTED and Note.objects.filter(pk=self.mutation_id).first()
        return note.text if note else self.error_message


class Note(models.Model):
    """A user's reason for an attempt. It can name a buyer, so it stays outside the sealed log.

    An erasure finds it by `subjects`, the ids of the rows that it is about.
    """

    mutation_id = models.CharField(primary_key=True, max_length=40)
    subjects = models.JSONField()
    text = models.TextField()

    def __str__(self) -> str:
        return self.mutation_id


class Link(models.Model):
    """A link of the hash chain, which seals the entries from `first_id` to `last_id`.

    `content` is the SHA-256 of those entries. `root` is their Merkle root, which allows a proof for
    a single entry. `digest` is the SHA-256 of the link's fields, including the previous link's
    digest. `signature` signs the digest, and so authenticates all earlier links too. `key_id`
    identifies the signing key without revealing it.
    """

    number = models.PositiveBigIntegerField(primary_key=True)
    first_id = models.BigIntegerField()
    last_id = models.BigIntegerField()
    line_count = models.PositiveIntegerField()
    content = models.CharField(max_length=64)
    # Empty for links that predate Merkle roots.
    root = models.CharField(max_length=64, blank=True, default="", db_default="")
    previous = models.CharField(max_length=64)
    sealed_at = models.DateTimeField()
    digest = models.CharField(max_length=64)
    key_id = models.CharField(max_length=8)
    signature = models.CharField(max_length=64)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["previous"], name="one_link_after_each"),
            models.CheckConstraint(
                condition=models.Q(first_id__lte=models.F("last_id"), line_count__gte=1),
                name="links_hold_lines",
            ),
        ]
        indexes = [models.Index(fields=["last_id"], name="links_by_last_line")]

    def __str__(self) -> str:
        return f"link {self.number} (entries {self.first_id} to {self.last_id})"


class LegacySeal(models.Model):
    """A seal of the 0.1.0 chain. `digest` is an HMAC over the previous digest and the entries."""

    number = models.PositiveBigIntegerField(primary_key=True)
    first_id = models.BigIntegerField()
    last_id = models.BigIntegerField()
    line_count = models.PositiveIntegerField()
    previous = models.CharField(max_length=64)
    digest = models.CharField(max_length=64)
    key_id = models.CharField(max_length=8)
    sealed_at = models.DateTimeField()

    class Meta:
        db_table = "audit_seal"
        managed = False

    def __str__(self) -> str:
        return f"seal {self.number} (entries {self.first_id} to {self.last_id})"


class CarryOver(models.Model):
    """The id spans of link `number` that matched their 0.1.0 seals, signed with its digest."""

    number = models.PositiveBigIntegerField(primary_key=True)
    spans = models.JSONField()
    key_id = models.CharField(max_length=8)
    signature = models.CharField(max_length=64)

    def __str__(self) -> str:
        return f"carry-over of link {self.number}"


class Verification(models.Model):
    """The progress of background verification, which compares each link with its entries.

    The table has one row. `through` is the last valid link of the current round, and `broken` says
    why the next one failed. `whole_at` is the start of the last complete round: every sealed entry
    was intact at that time or later.
    """

    through = models.PositiveBigIntegerField(default=0)
    began_at = models.DateTimeField(db_default=Now())
    whole_at = models.DateTimeField(db_default=Now())
    broken = models.TextField(blank=True, default="")

    def __str__(self) -> str:
        return f"through link {self.through}"


class Handover(models.Model):
    """The newest link whose digest was exported to an operator's endpoint.

    `destination` is the SHA-256 of the endpoint's URL, which may contain a secret.
    """

    destination = models.CharField(primary_key=True, max_length=64)
    number = models.PositiveBigIntegerField()
    digest = models.CharField(max_length=64)
    handed_over_at = models.DateTimeField(db_default=Now())

    def __str__(self) -> str:
        return f"link {self.number}"

"""Lines of the audit trail: written once, never changed, never deleted before their time."""

from __future__ import annotations

from django.db import models
from django.db.models.fields.json import KT
from django.db.models.functions import Now

MANDATE_ID = KT("handler_response__mandate_id")
# A mandate's changes and denials, without the entries of its operations.
ABOUT_A_MANDATE = models.Q(operation_id="", handler_response__has_key="mandate_id")


class MutationAttempt(models.Model):
    """One line about one attempt to change something; plain ids, so it outlives what it names.

    An attempt has one line for each phase that it came through: `attempted` in the transaction
    that wrote the intent down, `unresolved` when its outcome could not be known, `completed` in
    the transaction of its effect (or of its refusal). A later line repeats what the earlier ones
    say, so the newest line of a `mutation_id` tells the whole attempt.
    """

    class Phase(models.TextChoices):
        """How far the attempt had come when the line was written."""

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
                condition=models.Q(phase="completed", completed_at__isnull=False)
                | (~models.Q(phase="completed") & models.Q(completed_at__isnull=True)),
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
                condition=ABOUT_A_MANDATE,
            ),
        ]

    def __str__(self) -> str:
        return f"{self.mutation_type} {self.local_status} by {self.actor}"


class Link(models.Model):
    """A link of the chain over the trail: what its lines said when it was made.

    `content` is the SHA-256 of every line from `first_id` to `last_id`, `root` the root of the hash
    tree over them, by which one line can be proven alone, and `digest` the SHA-256 of all that the
    link says, the digest of the link before included. `signature` is over the digest, so
    one signature vouches for everything before it. `key_id` names its secret without telling it.
    """

    number = models.PositiveBigIntegerField(primary_key=True)
    first_id = models.BigIntegerField()
    last_id = models.BigIntegerField()
    line_count = models.PositiveIntegerField()
    content = models.CharField(max_length=64)
    # Empty for links from before there were trees.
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
        return f"link {self.number} (lines {self.first_id} to {self.last_id})"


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
        return f"seal {self.number} (lines {self.first_id} to {self.last_id})"


class CarryOver(models.Model):
    """The id spans of link `number` that matched their 0.1.0 seals, signed with its digest."""

    number = models.PositiveBigIntegerField(primary_key=True)
    spans = models.JSONField()
    key_id = models.CharField(max_length=8)
    signature = models.CharField(max_length=64)

    def __str__(self) -> str:
        return f"carry-over of link {self.number}"


class Verification(models.Model):
    """How far the present round has come in which every sealed line is compared with its link.

    One row. `through` is the last link that held, `broken` says why the next one does not, and
    `whole_at` is when the last complete round began: then, or later, every line was as sealed.
    """

    through = models.PositiveBigIntegerField(default=0)
    began_at = models.DateTimeField(db_default=Now())
    whole_at = models.DateTimeField(db_default=Now())
    broken = models.TextField(blank=True, default="")

    def __str__(self) -> str:
        return f"through link {self.through}"


class Handover(models.Model):
    """The newest link whose digest an endpoint of the operator's has taken.

    `destination` is the SHA-256 of its address, which may have a secret in it.
    """

    destination = models.CharField(primary_key=True, max_length=64)
    number = models.PositiveBigIntegerField()
    digest = models.CharField(max_length=64)
    handed_over_at = models.DateTimeField(db_default=Now())

    def __str__(self) -> str:
        return f"link {self.number}"

"""Operations: writes to a provider, each recorded before it is submitted."""

from __future__ import annotations

import re
from hashlib import sha256
from typing import Any

from django.conf import settings
from django.db import models
from django.db.models import Case, Exists, F, OuterRef, Q, QuerySet, When
from django.db.models.functions import Coalesce
from django.db.models.lookups import IsNull
from django_fsm import FSMField, transition

from audit.quick_init import QuickInit, QuickTransitions
from idempotency.models import IdempotencyRecord
from orders.base.bank_methods import BANK_METHODS, BankMethod
from orders.models.buyers import PayingAccount, RequestedBuyerEmail
from orders.models.cards import Card
from orders.models.checkouts import CheckoutSession
from orders.models.conditions import one_of
from orders.models.mandates import Mandate
from orders.models.merchants import merchant_foreign_key
from orders.models.orders import Order
from orders.models.payouts import Beneficiary, Payout
from orders.models.provider_credentials import ProviderCredential

AMBIGUOUS = re.compile(r":(\d+|capture|refund|void)$")

Subject = CheckoutSession | Card | Beneficiary | Payout
CARD_WRITES = ("card_issue", "activate", "freeze", "unfreeze", "close")
# Each subject's foreign key, and the operation types that have it.
SUBJECTS = {
    "checkout": ("charge", "capture", "refund", "void"),
    "card": (*CARD_WRITES, "card_spend"),
    "beneficiary": ("onboarding",),
    "payout": ("payout",),
}
SUBJECT_FIELDS = {name: field for field, names in SUBJECTS.items() for name in names}
WITHOUT_AMOUNT = (*CARD_WRITES, "onboarding")
# These create their subject at the provider.
CREATIONS = ("card_issue", "onboarding", "payout")


def _has_only(subject: str) -> Q:
    others = Coalesce(*(field for field in SUBJECTS if field != subject))
    return ~one_of("type", *SUBJECTS[subject]) | Q(IsNull(F(subject), False), IsNull(others, True))


def handler_key(
    *, merchant: str, key: str, generation: int, step: str = "", max_length: int
) -> str:
    """Return the idempotency key to send to the provider. It is the same for every attempt.

    The format is `{merchant}:{key}`, followed by the generation if it is not the first, and by the
    step if the operation makes several calls. A key longer than `max_length`, the provider's limit,
    is hashed (SHA-256, hex).
    """
    parts = [merchant, key, *([str(generation)] if generation else []), *([step] if step else [])]
    name = ":".join(parts)
    if not generation and AMBIGUOUS.search(key):
        # Generation 0 of a key such as `K:1` must not collide with a later generation or a step of
        # `K`.
        name = ":".join([merchant, key, "0", *([step] if step else [])])
    return name if len(name) <= max_length else sha256(name.encode()).hexdigest()[:max_length]


class Operation(QuickTransitions, QuickInit):
    """One intended write at one provider, under a key that never changes.

    Its subject is a checkout, card, beneficiary or payout, depending on its type.

    Every submission sends `handler_key` to the provider. An attempt that is proven not to have been
    sent ends as `failed`. The next attempt is a new row with `retry_count` incremented and the same
    `handler_key` and `root_id`, so the provider sees the same request.
    """

    class Type(models.TextChoices):
        CHARGE = "charge"
        CAPTURE = "capture"
        REFUND = "refund"
        VOID = "void"
        PAYOUT = "payout"
        ONBOARDING = "onboarding"  # creates a beneficiary's account
        CARD_ISSUE = "card_issue"
        ACTIVATE = "activate"
        FREEZE = "freeze"
        UNFREEZE = "unfreeze"
        CLOSE = "close"
        CARD_SPEND = "card_spend"  # requested by the provider, so Sarvex sends nothing

    class Status(models.TextChoices):
        """accepted → submitting → succeeded, failed or indeterminate → succeeded or failed."""

        ACCEPTED = "accepted"  # not sent: safe to send, safe to cancel
        SUBMITTING = "submitting"  # may have been sent: never send again
        SUCCEEDED = "succeeded"
        FAILED = "failed"  # definitely moved no money
        INDETERMINATE = "indeterminate"  # may have moved money: look it up, never send
        CANCELLED = "cancelled"

    class WaitingFor(models.TextChoices):
        """Who must act before a pending operation can end."""

        BUYER = "buyer"
        PROVIDER = "provider"

    EXPIRED = "expired"
    FINAL = (Status.SUCCEEDED, Status.FAILED, Status.CANCELLED)

    id = models.CharField(primary_key=True, max_length=40)
    merchant = merchant_foreign_key("operations")
    type = models.CharField(max_length=10, choices=Type)
    status = FSMField(max_length=15, choices=Status, default=Status.ACCEPTED)
    amount = models.BigIntegerField()
    currency = models.CharField(max_length=3)
    handler = models.CharField(max_length=40)
    handler_key = models.CharField(max_length=255)
    handler_request = models.JSONField(default=dict)
    # The handler's digest of the credentials used to submit it; empty for older operations.
    credentials = models.CharField(max_length=64, blank=True, default="", db_default="")
    # The row that held those credentials. Null before submission, for operations from earlier
    # releases, and if there is no such row.
    provider_credential = models.ForeignKey(
        ProviderCredential, on_delete=models.PROTECT, related_name="+", null=True, db_index=False
    )
    # True for real money, false for the provider's test mode, null if unknown.
    livemode = models.BooleanField(null=True)
    # A digest of the handler and a charge's token, if the handler declares `exclusive_tokens`.
    token_digest = models.CharField(max_length=64, blank=True, default="", db_default="")
    # The id that the handler's `prepare_charge` returned, committed before the charge is sent.
    prepared = models.CharField(max_length=255, blank=True, default="", db_default="")
    # Committed before the first `cancel_charge`.
    cancel_requested_at = models.DateTimeField(null=True)
    reference = models.CharField(max_length=255, blank=True, default="")
    # A charge's payment method: `type` and, for a card, `brand`, `last4` and `wallet`.
    payment_method = models.JSONField(default=dict, db_default={})
    # The reference that the buyer's bank uses to trace a refund.
    trace_reference = models.CharField(max_length=100, blank=True, default="", db_default="")
    checkout = models.ForeignKey(
        CheckoutSession, on_delete=models.PROTECT, related_name="operations", null=True
    )
    card = models.ForeignKey(
        Card, on_delete=models.PROTECT, related_name="operations", null=True, db_index=False
    )
    beneficiary = models.ForeignKey(
        Beneficiary, on_delete=models.PROTECT, related_name="operations", null=True, db_index=False
    )
    payout = models.ForeignKey(
        Payout, on_delete=models.PROTECT, related_name="operations", null=True, db_index=False
    )
    # The mandate that allows it. With an amount, the operation also has a reservation.
    mandate = models.ForeignKey(
        Mandate, on_delete=models.PROTECT, related_name="operations", null=True, db_index=False
    )
    order = models.ForeignKey(Order, on_delete=models.PROTECT, related_name="operations", null=True)
    planned_order_id = models.CharField(max_length=24)
    # The `Order.serial` that a charge's order will get.
    planned_serial = models.BigIntegerField(null=True)
    record = models.ForeignKey(
        IdempotencyRecord, on_delete=models.PROTECT, related_name="operations"
    )
    idempotency_key = models.CharField(max_length=255)
    generation = models.PositiveIntegerField()
    mutation_id = models.CharField(max_length=40)
    root_id = models.CharField(max_length=40)
    retry_count = models.PositiveIntegerField(default=0)
    actor = models.CharField(max_length=255)
    request_id = models.CharField(max_length=128)
    traceparent = models.CharField(max_length=128, blank=True, default="")
    error_code = models.CharField(max_length=64, blank=True, default="")
    error_message = models.TextField(blank=True, default="")
    # The provider's own reason for a decline. Agents do not see the fraud-related ones.
    decline_code = models.CharField(max_length=64, blank=True, default="", db_default="")
    # Set if the provider reports an `indeterminate` operation as pending, so its state is known.
    waiting_for = models.CharField(
        max_length=10, choices=WaitingFor, blank=True, default="", db_default=""
    )
    pending_reason = models.CharField(max_length=64, blank=True, default="", db_default="")
    # When the hand-off to the buyer expires, by the database's clock.
    action_expires_at = models.DateTimeField(null=True)
    # The encrypted URL of the challenge, if the handler has `continue_charge`. Empty once final.
    action_url_sealed = models.TextField(blank=True, default="", db_default="", editable=False)
    # Committed before each `continue_charge`, and reset if that call provably had no effect.
    continued_at = models.DateTimeField(null=True)
    # The provider has, or may have, failed internally, and may complete the request hours later.
    may_complete_late = models.BooleanField(default=False, db_default=False)
    misconfigured = models.BooleanField(default=False)
    # The provider's id, if it carried out the operation after Sarvex had recorded it as having no
    # effect. For a charge, this is called a late charge.
    contradicted_by = models.CharField(max_length=255, blank=True, default="")
    # When that money was fully returned to the buyer.
    contradiction_ended_at = models.DateTimeField(null=True)
    # A payment made in error for this charge, usually of another amount or currency. It has no
    # order. `mismatch_status` is `authorized`, `captured` or `voided`, as last read.
    mismatch_amount = models.BigIntegerField(null=True)
    mismatch_currency = models.CharField(max_length=3, blank=True, default="", db_default="")
    mismatch_status = models.CharField(max_length=10, blank=True, default="", db_default="")
    mismatch_refunded = models.BigIntegerField(null=True)
    # When the provider released an uncaptured charge's authorisation, regardless of who requested
    # it.
    released_at = models.DateTimeField(null=True)
    # When the bank reversed a refund that the provider had reported as successful.
    reversed_at = models.DateTimeField(null=True)
    # The provider's reason for a reversed refund; `EXPIRED` for a charge released by expiry.
    reversal_reason = models.CharField(max_length=100, blank=True, default="", db_default="")
    created_at = models.DateTimeField()
    submitted_at = models.DateTimeField(null=True)
    # Both use the provider's clock. `provider_sent_at` is the submission time, if it is known and
    # the request may have been sent. `provider_missed_at` is the first look-up that found nothing.
    provider_sent_at = models.DateTimeField(null=True)
    provider_missed_at = models.DateTimeField(null=True)
    settled_at = models.DateTimeField(null=True)
    looks = models.PositiveIntegerField(default=0)
    next_look_at = models.DateTimeField(null=True)
    looking_until = models.DateTimeField(null=True)

    class Meta:
        permissions = [
            ("look_up_operation", "Can look up operations at the provider"),
            ("cancel_operation", "Can cancel accepted operations"),
            ("resolve_operation", "Can resolve operations manually"),
        ]
        constraints = [
            models.UniqueConstraint(
                fields=["checkout"],
                condition=Q(type="charge", released_at__isnull=True)
                & ~Q(status__in=["failed", "cancelled"]),
                name="one_live_charge_per_checkout",
            ),
            models.UniqueConstraint(
                fields=["order"],
                condition=Q(type__in=["capture", "void"]) & ~Q(status__in=["failed", "cancelled"]),
                name="one_live_capture_or_void_per_order",
            ),
            models.UniqueConstraint(
                fields=["merchant", "handler", "handler_key", "retry_count"],
                name="one_operation_per_handler_key_and_try",
            ),
            models.UniqueConstraint(
                fields=["merchant", "handler", "handler_key"],
                condition=~Q(status__in=["failed", "cancelled"]),
                name="one_live_operation_per_handler_key",
            ),
            models.UniqueConstraint(
                fields=["merchant", "handler", "type", "reference"],
                condition=Q(type__in=["charge", "refund"])
                & ~Q(reference="")
                & Q(status="succeeded"),
                name="one_operation_per_provider_reference",
            ),
            models.UniqueConstraint(
                fields=["token_digest"],
                condition=~Q(token_digest="") & ~Q(status__in=["failed", "cancelled"]),
                name="one_live_charge_per_exclusive_token",
            ),
            models.UniqueConstraint(
                Coalesce("card", "beneficiary", "payout"),
                condition=Q(type__in=CREATIONS) & ~Q(status__in=["failed", "cancelled"]),
                name="one_live_creation_per_subject",
            ),
            models.UniqueConstraint(
                fields=["merchant", "handler", "type", "reference"],
                condition=Q(type__in=CREATIONS, status="succeeded") & ~Q(reference=""),
                name="one_creation_per_provider_reference",
            ),
            models.UniqueConstraint(
                fields=["card"],
                condition=Q(type__in=CARD_WRITES, status__in=["submitting", "indeterminate"]),
                name="one_open_write_per_card",
            ),
            *(
                models.CheckConstraint(
                    condition=_has_only(subject), name=f"{subject}_operations_have_their_subject"
                )
                for subject in SUBJECTS
            ),
            models.CheckConstraint(
                condition=Q(mandate__isnull=False) | ~one_of("type", "payout", "card_spend"),
                name="payouts_and_card_spends_have_a_mandate",
            ),
            models.CheckConstraint(
                condition=Case(
                    When(one_of("type", *WITHOUT_AMOUNT), then=Q(amount=0)),
                    default=Q(amount__gt=0),
                    output_field=models.BooleanField(),
                ),
                name="operations_move_something",
            ),
            models.CheckConstraint(
                condition=~one_of("type", "capture", "refund", "void") | Q(order__isnull=False),
                name="captures_voids_and_refunds_have_an_order",
            ),
            models.CheckConstraint(
                condition=Q(released_at__isnull=True) | Q(type="charge", status="succeeded"),
                name="only_made_charges_are_released",
            ),
            models.CheckConstraint(
                condition=Q(reversed_at__isnull=True) | Q(type="refund", status="succeeded"),
                name="only_made_refunds_are_reversed",
            ),
            models.CheckConstraint(
                condition=one_of("status", "accepted", "cancelled") | Q(submitted_at__isnull=False),
                name="sent_operations_say_when",
            ),
            models.CheckConstraint(
                condition=Case(
                    When(
                        settled_at=None,
                        then=one_of("status", "accepted", "submitting", "indeterminate"),
                    ),
                    default=one_of("status", "succeeded", "failed", "cancelled"),
                    output_field=models.BooleanField(),
                ),
                name="ended_operations_say_when",
            ),
            models.CheckConstraint(
                condition=~Q(status="indeterminate") | Q(next_look_at__isnull=False),
                name="indeterminate_operations_are_looked_up",
            ),
        ]
        indexes = [
            models.Index(fields=["merchant", "-created_at", "-id"], name="operations_by_time"),
            models.Index(fields=["merchant", "idempotency_key"], name="operations_by_key"),
            models.Index(
                fields=["next_look_at"],
                condition=Q(status="indeterminate"),
                name="operations_to_look_up",
            ),
            models.Index(
                fields=["created_at"],
                condition=Q(status__in=["accepted", "submitting"]),
                name="operations_under_way",
            ),
            models.Index(
                fields=["reference"], condition=~Q(reference=""), name="operations_by_reference"
            ),
            models.Index(
                fields=["settled_at"],
                condition=Q(misconfigured=True),
                name="operations_misconfigured",
            ),
            models.Index(fields=["root_id", "retry_count"], name="operations_by_root"),
            models.Index(
                fields=["amount", "merchant"],
                condition=Q(type__in=["capture", "refund"]),
                name="captures_and_refunds_by_amount",
            ),
            models.Index(
                fields=["trace_reference"],
                condition=~Q(trace_reference=""),
                name="refunds_by_bank_reference",
            ),
            *(
                models.Index(
                    fields=[subject, "id"],
                    condition=Q(**{f"{subject}__isnull": False}),
                    name=f"operations_by_{subject}",
                )
                for subject in ("card", "beneficiary", "payout")
            ),
            models.Index(
                F("merchant"),
                RequestedBuyerEmail("handler_request"),
                condition=Q(IsNull(RequestedBuyerEmail("handler_request"), False)),
                name="operations_by_buyers_email",
            ),
            models.Index(
                PayingAccount("handler_request"),
                condition=Q(IsNull(PayingAccount("handler_request"), False)),
                name="charges_by_account",
            ),
            models.Index(
                fields=["merchant"],
                condition=~Q(contradicted_by=""),
                name="operations_contradicted",
            ),
            models.Index(
                fields=["mismatch_amount", "merchant"],
                condition=Q(mismatch_amount__isnull=False),
                name="operations_by_mismatch_amount",
            ),
            # A charge and its order are written together, so this index stays empty.
            models.Index(
                fields=["merchant"],
                condition=Q(type="charge", status="succeeded", order__isnull=True),
                name="charges_without_an_order",
            ),
            # For listing declined purchases, per merchant and across all merchants.
            models.Index(
                fields=["merchant", "-created_at", "-id"],
                condition=Q(type="charge", status="failed"),
                name="charges_that_failed",
            ),
            models.Index(
                fields=["-created_at", "-id"],
                condition=Q(type="charge", status="failed"),
                name="charges_that_failed_everywhere",
            ),
            models.Index(
                fields=["checkout"],
                condition=Q(type="charge", status="failed"),
                name="failed_charges_by_checkout",
            ),
            models.Index(
                fields=["merchant"],
                condition=Q(type="refund") & (Q(reversed_at__isnull=False) | Q(status="failed")),
                name="refunds_that_failed",
            ),
            models.Index(
                fields=["merchant", "submitted_at"],
                condition=Q(type="refund", status="succeeded"),
                name="refunds_by_time",
            ),
            models.Index(
                fields=["merchant", "reversed_at"],
                condition=Q(reversed_at__isnull=False),
                name="refunds_by_reversal_time",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.id} ({self.type} {self.status})"

    @classmethod
    def late_charges(cls) -> QuerySet[Operation]:
        """Return unresolved late charges: recorded as failed, but made by the provider.

        Excludes charges that a later attempt has recovered, and those fully returned to the buyer.
        """
        later_attempts = cls.objects.filter(
            root_id=OuterRef("root_id"), retry_count__gt=OuterRef("retry_count")
        ).exclude(status=cls.Status.CANCELLED)
        failed_charges = cls.objects.filter(
            type=cls.Type.CHARGE, status=cls.Status.FAILED, contradiction_ended_at=None
        )
        return failed_charges.exclude(contradicted_by="").exclude(Exists(later_attempts))

    @classmethod
    def ranked_charges(cls, checkout: CheckoutSession) -> QuerySet[Operation]:
        """Return a checkout's charges: the live one, then unreturned late charges, then the rest.

        `created_at` only breaks ties, because it comes from the accepting server's clock and those
        clocks differ.
        """
        is_unsuccessful = Q(status__in=[cls.Status.FAILED, cls.Status.CANCELLED])
        is_live = ~is_unsuccessful & Q(released_at=None)
        is_late = is_unsuccessful & ~Q(contradicted_by="") & Q(contradiction_ended_at=None)
        rank = Case(When(is_live, then=0), When(is_late, then=1), default=2)
        charges = cls.objects.filter(checkout=checkout, type=cls.Type.CHARGE)
        return charges.order_by(rank, "-created_at", "-id")

    @classmethod
    def attempts_for_key(cls, merchant_id: str, key: str) -> QuerySet[Operation]:
        """Return all attempts of a key's operations, including attempts under other keys.

        If a key already has a final response, its late charge gets its order under an internal key.
        """
        operations = cls.objects.filter(merchant_id=merchant_id, idempotency_key=key)
        return cls.objects.filter(merchant_id=merchant_id, root_id__in=operations.values("root_id"))

    def latest_attempt(self) -> Operation:
        """Return the newest attempt that was not cancelled. It determines the key's outcome."""
        attempts = Operation.objects.filter(root_id=self.root_id).exclude(
            status=self.Status.CANCELLED
        )
        rows = attempts.select_related("record", "checkout", "merchant")
        return rows.order_by("-retry_count").first() or self

    def matches_amount(self, amount: int | None, currency: str) -> bool:
        """Whether the amount and currency match this operation's. True if it has no amount."""
        return not self.amount or (amount, currency) == (self.amount, self.currency)

    @property
    def subject_field(self) -> str:
        """The name of the foreign key to its subject."""
        return SUBJECT_FIELDS[self.type]

    @property
    def subject_id(self) -> str:
        return str(getattr(self, f"{self.subject_field}_id"))

    @property
    def purchase(self) -> CheckoutSession:
        """The checkout of a charge, capture, void or refund."""
        assert self.checkout is not None, f"a {self.type} has no checkout"
        return self.checkout

    @property
    def is_excluded(self) -> bool:
        """Whether it is a live merchant's test operation."""
        return self.merchant.excludes(self.livemode)

    @property
    def has_reservation(self) -> bool:
        return self.mandate_id is not None and self.amount > 0

    @property
    def buyer(self) -> dict[str, Any]:
        """The buyer of a charge: from the payment request, or else from the checkout."""
        buyer: dict[str, Any] = self.handler_request.get("buyer") or self.purchase.buyer
        return buyer

    @property
    def uses_saved_method(self) -> bool:
        """Whether it charges a buyer's saved method."""
        return "saved_method" in self.handler_request

    @property
    def is_budget_purchase(self) -> bool:
        """Whether an assistant charges the saved method in the buyer's absence."""
        return self.uses_saved_method and "browser" not in self.handler_request

    @property
    def bank_method(self) -> BankMethod | None:
        """The method of a charge that is a bank payment."""
        return BANK_METHODS.get(self.payment_method.get("type"))

    @property
    def hand_off_url(self) -> str:
        """The link at which the buyer can authenticate; empty without a `return_url`."""
        return str(self.handler_request.get("hand_off_url", ""))

    @property
    def provider_metadata(self) -> dict[str, str]:
        """The metadata stored at the provider, which identifies this operation in its lists."""
        is_purchase = self.subject_field == "checkout"
        subject = "order" if is_purchase else self.subject_field
        return {
            # Every attempt sends the first attempt's id, so the provider sees the same request.
            "sarvex_operation": self.root_id,
            "sarvex_merchant": self.merchant_id,
            f"sarvex_{subject}": self.planned_order_id if is_purchase else self.subject_id,
            # Only present if it was stored when the operation was created.
            **self.handler_request.get("metadata", {}),
        }

    @property
    def has_own_reference(self) -> bool:
        """Whether `reference` identifies its own provider object, not the parent payment."""
        return self.type in (self.Type.CHARGE, self.Type.REFUND, *CREATIONS)

    @property
    def recovers_lost_operation(self) -> bool:
        """Whether this attempt recovers an operation that was lost from the database."""
        return self.root_id != self.id and not Operation.objects.filter(id=self.root_id).exists()

    @property
    def was_found_late(self) -> bool:
        """Whether a look-up settled it so late that the payment may have changed externally."""
        if not (self.looks and self.submitted_at and self.settled_at):
            return False
        return bool(self.settled_at - self.submitted_at >= settings.SARVEX_STALE_AFTER)

    @property
    def is_recovery(self) -> bool:
        """Whether it recovered a lost operation or an earlier attempt's late success."""
        if self.root_id == self.id:
            return False
        attempts = Operation.objects.filter(root_id=self.root_id).exclude(id=self.id)
        return (
            attempts.filter(contradicted_by=self.reference).exists() or self.recovers_lost_operation
        )

    @property
    def is_waiting(self) -> bool:
        """Whether it is known to be pending on the buyer or the provider."""
        return self.status == self.Status.INDETERMINATE and bool(self.waiting_for)

    @property
    def is_unknown(self) -> bool:
        """Whether it may have moved money, and the provider has not confirmed its state."""
        return self.status == self.Status.INDETERMINATE and not self.waiting_for

    @property
    def is_final(self) -> bool:
        return self.status in self.FINAL

    @transition(field=status, source=Status.ACCEPTED, target=Status.SUBMITTING)
    def begin(self) -> None:
        """Mark the operation as being submitted. From now on, money may have moved."""

    @transition(
        field=status, source=[Status.SUBMITTING, Status.INDETERMINATE], target=Status.SUCCEEDED
    )
    def succeed(self) -> None:
        """Record that the provider confirmed the operation."""

    @transition(
        field=status, source=[Status.SUBMITTING, Status.INDETERMINATE], target=Status.FAILED
    )
    def fail(self) -> None:
        """Record that no money moved: the provider reported a failure, or absence is proven."""

    @transition(field=status, source=Status.SUBMITTING, target=Status.INDETERMINATE)
    def mark_indeterminate(self) -> None:
        """Record that the outcome is not known yet."""

    @transition(field=status, source=Status.ACCEPTED, target=Status.CANCELLED)
    def cancel(self) -> None:
        """Cancel the operation before it is submitted."""

"""Emails to buyers, staff and merchants' users, with their delivery status."""

from __future__ import annotations

import uuid6
from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from audit.quick_init import QuickInit
from orders.models.checkouts import CheckoutSession
from orders.models.merchants import Merchant
from orders.models.secrets import decrypt

HAS_FAILED = ~Q(error="")


def new_mail_id() -> str:
    """Return an id that sorts by creation time."""
    return f"mail_{uuid6.uuid7().hex}"


class Mail(QuickInit):
    """One email to one recipient, rendered when it was requested.

    The status becomes `sending` before the mail server receives the message, so a crash never
    causes an automatic second send. `unknown` means that the email may have been sent. Only a user
    can request a resend, which creates a new row.
    """

    class Kind(models.TextChoices):
        RECEIPT = "receipt"
        REFUND_REQUESTED = "refund_requested"
        REFUND_DECIDED = "refund_decided"
        WEBHOOK_DISABLED = "webhook_disabled"
        DISPUTE = "dispute"
        REFUND_FAILED = "refund_failed"
        SECURITY = "security"
        INVITATION = "invitation"
        PASSWORD_RESET = "password_reset"  # noqa: S105
        APPROVAL_REQUESTED = "approval_requested"
        CARD_FROZEN = "card_frozen"
        SIGN_IN_CODE = "sign_in_code"
        BUDGET_GRANTED = "budget_granted"
        BUDGET_PURCHASE = "budget_purchase"
        ORDER_PLACED = "order_placed"
        SHIPMENT = "shipment"
        REFUND = "refund"
        REFUND_REVERSED = "refund_reversed"
        NEW_ORDER = "new_order"
        ORDER_REQUEST = "order_request"
        REQUEST_DECIDED = "request_decided"
        HELD_PAYMENT = "held_payment"
        MISSING_CREDENTIALS = "missing_credentials"
        BUDGET_PAUSED = "budget_paused"
        ITEMS_REMOVED = "items_removed"
        WITHDRAWAL = "withdrawal"
        ORDER_CANCELLED = "order_cancelled"
        ORDER_EXPIRED = "order_expired"
        PAYMENT_DUE = "payment_due"
        RESTORED = "restored"

    # These come from the shop's name, and replies go to the shop.
    TO_BUYERS = (
        Kind.RECEIPT,
        Kind.SIGN_IN_CODE,
        Kind.BUDGET_GRANTED,
        Kind.BUDGET_PURCHASE,
        Kind.BUDGET_PAUSED,
        Kind.ORDER_PLACED,
        Kind.SHIPMENT,
        Kind.REFUND,
        Kind.ITEMS_REMOVED,
        Kind.REFUND_REVERSED,
        Kind.REQUEST_DECIDED,
        Kind.WITHDRAWAL,
        Kind.ORDER_CANCELLED,
    )

    # These go to the verified email of a buyer's account, if there is one, and not the order's.
    TO_ACCOUNTS = (Kind.BUDGET_GRANTED, Kind.BUDGET_PURCHASE, Kind.BUDGET_PAUSED, Kind.WITHDRAWAL)

    # A user or a payment waits for these, so they are sent before any backlog.
    URGENT_KINDS = (
        Kind.SIGN_IN_CODE,
        Kind.PASSWORD_RESET,
        Kind.INVITATION,
        Kind.APPROVAL_REQUESTED,
        Kind.SECURITY,
    )

    class Status(models.TextChoices):
        """queued → sending → sent, refused or unknown; back to queued when proven not sent."""

        QUEUED = "queued"
        SENDING = "sending"
        SENT = "sent"  # the mail server accepted it
        REFUSED = "refused"  # not sent and not retried; `error` has the reason
        UNKNOWN = "unknown"  # the mail server may have accepted it

    id = models.CharField(primary_key=True, max_length=40)
    # Null for mail about a staff account.
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, null=True, related_name="mails", db_index=False
    )
    # The related purchase, if any.
    checkout = models.ForeignKey(
        CheckoutSession, on_delete=models.PROTECT, null=True, related_name="mails", db_index=False
    )
    kind = models.CharField(max_length=20, choices=Kind)
    status = models.CharField(max_length=10, choices=Status, default=Status.QUEUED)
    recipient = models.CharField(max_length=254)
    subject = models.CharField(max_length=200)
    text = models.TextField()
    html = models.TextField()
    # Whether `text` and `html` are encrypted, because they contain a link that grants access.
    is_encrypted = models.BooleanField(default=False, db_default=False)
    requested_by = models.CharField(max_length=255)
    created_at = models.DateTimeField(db_default=Now())
    ended_at = models.DateTimeField(null=True)
    error = models.CharField(max_length=500, blank=True, default="")

    class Meta:
        permissions = [("send_receipt", "Can send receipts to buyers")]
        constraints = [
            models.CheckConstraint(
                condition=Q(status__in=["queued", "sending"], ended_at__isnull=True)
                | Q(status__in=["sent", "refused", "unknown"], ended_at__isnull=False),
                name="ended_mails_say_when",
            ),
        ]
        indexes = [
            models.Index(
                fields=["checkout", "created_at"],
                condition=Q(checkout__isnull=False),
                name="mails_of_a_purchase",
            ),
            models.Index(fields=["created_at"], name="mails_by_time"),
            models.Index(fields=["created_at"], condition=HAS_FAILED, name="failed_mails"),
        ]

    def __str__(self) -> str:
        return self.id

    def bodies(self) -> tuple[str, str]:
        """Return the plain text and the HTML to send. Raises `SecretUnreadable`."""
        if self.is_encrypted:
            return decrypt(self.text), decrypt(self.html)
        return self.text, self.html

"""Mails: what is written to buyers, staff and merchants' people, and what became of each."""

from __future__ import annotations

import uuid6
from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.checkouts import CheckoutSession
from orders.models.merchants import Merchant
from orders.models.secrets import decrypt


def new_mail_id() -> str:
    """Name a mail; names sort by the time at which they were made."""
    return f"mail_{uuid6.uuid7().hex}"


class Mail(models.Model):
    """One mail to one address, as it was written when somebody or something asked for it.

    It is `sending` before the mail server hears of it, so that whatever happens then, nobody sends
    it a second time by itself: `unknown` means that it may have been sent. Sending it again is a
    mail of its own, which a person asks for.
    """

    class Kind(models.TextChoices):
        """What it is about."""

        RECEIPT = "receipt"
        REFUND_REQUESTED = "refund_requested"
        REFUND_DECIDED = "refund_decided"
        WEBHOOK_DISABLED = "webhook_disabled"
        DISPUTE = "dispute"
        REFUND_FAILED = "refund_failed"
        INVITATION = "invitation"
        PASSWORD_RESET = "password_reset"  # noqa: S105

    class Status(models.TextChoices):
        """queued → sending → sent, refused or unknown; back to queued when proven not sent."""

        QUEUED = "queued"
        SENDING = "sending"
        SENT = "sent"  # the mail server has taken it
        REFUSED = "refused"  # it was not sent, and is not tried again; `error` says why
        UNKNOWN = "unknown"  # the mail server may have taken it

    id = models.CharField(primary_key=True, max_length=40)
    # Null for mail about a staff account.
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, null=True, related_name="mails", db_index=False
    )
    # The purchase that it is about, if it is about one.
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
        ]

    def __str__(self) -> str:
        return self.id

    def bodies(self) -> tuple[str, str]:
        """Return the plain text and the HTML to send. Raises `SecretUnreadable`."""
        if self.is_encrypted:
            return decrypt(self.text), decrypt(self.html)
        return self.text, self.html

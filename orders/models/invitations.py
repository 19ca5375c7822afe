"""Invitations to join a merchant's team."""

from __future__ import annotations

from datetime import datetime

from django.db import models
from django.db.models import Q
from django.db.models.functions import Lower

from orders.models.merchants import Member, merchant_foreign_key


class Invitation(models.Model):
    """A single-use link that creates a member. Only the SHA-256 of its token is stored."""

    class Status(models.TextChoices):
        """An invitation that has expired stays `pending`."""

        PENDING = "pending"
        ACCEPTED = "accepted"
        REVOKED = "revoked"
        REPLACED = "replaced"  # by a newer invitation to the same email

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("invitations")
    email = models.CharField(max_length=254)
    role = models.CharField(max_length=10, choices=Member.Role)
    status = models.CharField(max_length=10, choices=Status, default=Status.PENDING)
    token_hash = models.CharField(max_length=64)
    invited_by = models.CharField(max_length=255)
    # Empty if the link was shown instead of emailed. Not a foreign key, because mail is pruned.
    mail_id = models.CharField(max_length=40, blank=True, default="")
    created_at = models.DateTimeField()
    expires_at = models.DateTimeField()

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["token_hash"], name="one_invitation_per_token"),
            models.UniqueConstraint(
                "merchant",
                Lower("email"),
                condition=Q(status="pending"),
                name="one_pending_invitation_per_email",
            ),
            models.CheckConstraint(
                condition=Q(role__in=["viewer", "shipper", "manager"]),
                name="invitation_role_is_known",
            ),
        ]
        indexes = [models.Index(fields=["merchant", "created_at"], name="invitations_by_merchant")]

    def __str__(self) -> str:
        return f"invitation {self.id}"

    def is_usable(self, now: datetime) -> bool:
        return self.status == self.Status.PENDING and now < self.expires_at

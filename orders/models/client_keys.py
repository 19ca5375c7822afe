"""The public keys that verify API clients' signed requests."""

from __future__ import annotations

from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.merchants import ApiKey, merchant_foreign_key

MAX_KEY_ID_LENGTH = 100


class ClientPublicKey(models.Model):
    """Belongs to all API keys with one role and name, so it outlives a replaced API key."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("+")
    role = models.CharField(max_length=10)
    name = models.CharField(max_length=100)
    key_id = models.CharField(max_length=MAX_KEY_ID_LENGTH)
    jwk = models.JSONField()
    created_at = models.DateTimeField(db_default=Now())
    revoked_at = models.DateTimeField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "role", "name", "key_id"],
                condition=Q(revoked_at=None),
                name="one_active_public_key_per_key_id",
            )
        ]

    def __str__(self) -> str:
        return self.key_id

    @property
    def key_type(self) -> str:
        return str(self.jwk["crv"])


def public_keys_of(key: ApiKey) -> models.QuerySet[ClientPublicKey]:
    """Return the API key's public keys, including revoked ones, oldest first."""
    rows = ClientPublicKey.objects.filter(merchant_id=key.merchant_id, role=key.role, name=key.name)
    return rows.order_by("id")

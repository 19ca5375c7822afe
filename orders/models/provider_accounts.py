"""The mapping from provider credentials to provider accounts."""

from __future__ import annotations

from django.db import models
from django.db.models.functions import Now


class ProviderAccount(models.Model):
    """The account that a secret key belongs to. It is read once from the provider and is fixed.

    `credentials` is the handler's digest of the key. Rows for replaced keys are kept, because
    operations may have been submitted with them.
    """

    credentials = models.CharField(primary_key=True, max_length=64)
    handler = models.CharField(max_length=40)
    account = models.CharField(max_length=255)
    read_at = models.DateTimeField(db_default=Now())

    def __str__(self) -> str:
        return f"{self.handler} {self.account}"

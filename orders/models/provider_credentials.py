"""Each merchant's credentials for each payment handler."""

from __future__ import annotations

from django.db import models
from django.db.models.functions import Now

from orders.models.borrowed_connection import borrowed_connection
from orders.models.merchants import Merchant, merchant_foreign_key
from orders.models.secrets import decrypt


class ProviderCredential(models.Model):
    """One merchant's credentials for one handler, whose `credential_schema` names the fields.

    Lock the merchant before changing a row.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("provider_credentials", on_delete=models.CASCADE)
    handler = models.CharField(max_length=40)
    # Field name → ciphertext. Empty once the credentials are removed: operations refer to the row.
    sealed = models.JSONField(default=dict)
    # Whether new payments are rejected. Earlier ones can still be refunded and reconciled.
    is_disabled = models.BooleanField(default=False, db_default=False)
    updated_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler"], name="one_credential_per_merchant_and_handler"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} at {self.handler}"

    @classmethod
    def of(cls, merchant: Merchant, handler: str) -> ProviderCredential:
        """Return the merchant's row, or an empty unsaved one."""
        if handler in merchant.pinned_credentials:
            return merchant.pinned_credentials[handler]
        with borrowed_connection():
            row = cls.objects.filter(merchant_id=merchant.id, handler=handler).first()
        return row or cls(merchant_id=merchant.id, handler=handler)

    def pin_to(self, merchant: Merchant) -> None:
        """Make handlers that are built from this `Merchant` object use this row, saved or not."""
        merchant.pinned_credentials = {**merchant.pinned_credentials, self.handler: self}

    def value(self, name: str) -> str:
        """Return one decrypted value, empty if unset. Raises `SecretUnreadable`."""
        return decrypt(self.sealed.get(name, ""))

    def values(self) -> dict[str, str]:
        """Return all decrypted values. Raises `SecretUnreadable`."""
        return {name: self.value(name) for name in self.sealed}

"""Store a merchant's provider credentials."""

from __future__ import annotations

from collections.abc import Mapping

from django.db import transaction
from django.db.models.functions import Now

from orders.handlers.credentials import CredentialSchema
from orders.handlers.registry import known_handlers, schema_of
from orders.merchants.go_live import update_mode
from orders.merchants.lookup import find_merchant
from orders.models import ProviderCredential
from orders.models.secrets import SecretUnreadable, encrypt


def schemas() -> dict[str, CredentialSchema]:
    """Return the schema of each handler whose credentials Sarvex stores."""
    return {name: schema for name in known_handlers() if (schema := schema_of(name))}


@transaction.atomic
def save_credentials(*, merchant_id: str, handler: str, values: Mapping[str, object]) -> None:
    """Replace a merchant's credentials for a handler, without checking them at the provider.

    Raises:
        NoSuchMerchant
        ValidationError: the values do not match the handler's schema.
    """
    encrypted = encrypt_values(schemas()[handler].clean(values))
    find_merchant(merchant_id, lock=True)
    write_row(merchant_id, handler, encrypted)


def encrypt_values(values: Mapping[str, str]) -> dict[str, str]:
    """Encrypt the non-empty values."""
    return {name: encrypt(value) for name, value in values.items() if value}


def write_row(merchant_id: str, handler: str, encrypted: Mapping[str, str]) -> None:
    """Store encrypted values. The caller holds the merchant's lock."""
    values = {
        "sealed": encrypted,
        "updated_at": Now(),
        **({} if encrypted else {"is_disabled": False}),
    }
    ProviderCredential.objects.update_or_create(
        merchant_id=merchant_id, handler=handler, defaults=values
    )
    update_mode(merchant_id, changed_handler=handler)


def readable_values(row: ProviderCredential) -> dict[str, str]:
    """Return the values that a configured encryption key can decrypt."""
    values = {}
    for name in row.sealed:
        try:
            values[name] = row.value(name)
        except SecretUnreadable:
            continue
    return values

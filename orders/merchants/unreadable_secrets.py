"""Find stored secrets that the configured keys cannot decrypt."""

from __future__ import annotations

from collections.abc import Iterator

from django.db.models import Q
from django.db.models.functions import Now

from orders.models import ProviderCredential, SigningKey, Store, WebhookEndpoint
from orders.models.secrets import encrypted_at

SAMPLE_SIZE = 20


def has_wrong_keys() -> bool:
    """Whether providers are enabled, and none of their newest credentials can be decrypted.

    One readable value shows that the keys belong to this database, whatever else is damaged.
    """
    enabled = ProviderCredential.objects.filter(is_disabled=False).exclude(sealed={})
    rows = enabled.order_by("-updated_at").values_list("sealed", flat=True)[:SAMPLE_SIZE]
    values = [value for encrypted in rows for value in _values(encrypted)]
    return bool(values) and not any(map(_is_readable, values))


def unreadable_secrets() -> list[str]:
    """Name the merchant and kind of each secret that is in use and cannot be decrypted."""
    return sorted(
        {
            f"{merchant_id} ({kind})"
            for merchant_id, kind, values in _stored_secrets()
            if not all(map(_is_readable, values))
        }
    )


def _stored_secrets() -> Iterator[tuple[str, str, list[object]]]:
    credentials = ProviderCredential.objects.values_list("merchant_id", "handler", "sealed")
    for merchant_id, handler, encrypted in credentials.iterator():
        yield merchant_id, f"{handler} credentials", _values(encrypted)
    for merchant_id, encrypted in Store.objects.values_list("merchant_id", "sealed").iterator():
        yield merchant_id, "store credentials", _values(encrypted)
    endpoints = WebhookEndpoint.objects.filter(deleted_at=None).values_list(
        "merchant_id", "secret_sealed", "shared_secret_sealed"
    )
    for merchant_id, *secrets in endpoints.iterator():
        yield merchant_id, "webhook secret", list(filter(None, secrets))
    keys = SigningKey.objects.filter(Q(signs_until=None) | Q(signs_until__gt=Now()))
    for merchant_id, key in keys.values_list("merchant_id", "private_key_sealed").iterator():
        yield merchant_id, "signing key", [key]


def _values(encrypted: object) -> list[object]:
    return (
        [value for value in encrypted.values() if value]
        if isinstance(encrypted, dict)
        else [encrypted]
    )


def _is_readable(value: object) -> bool:
    return isinstance(value, str) and value.isascii() and encrypted_at(value) is not None

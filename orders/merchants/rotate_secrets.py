"""Re-encrypt and re-sign stored data with the newest keys."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime

from django.conf import settings
from django.contrib.sessions.backends.db import SessionStore
from django.contrib.sessions.models import Session
from django.core import signing
from django.db import transaction
from django.db.models.functions import Now

from audit.chain import seal_audit_log
from audit.prune import renew_signatures
from audit.record import record
from audit.verify import chain_needs_fallback_key
from orders.core import locks
from orders.core.audit_entries import change_entry
from orders.models import (
    Merchant,
    Operation,
    ProviderCredential,
    SigningKey,
    Store,
    WebhookEndpoint,
)
from orders.models.secrets import SecretUnreadable, needs_fallback_key, rotate

ENCRYPTED_SUFFIX = "_sealed"  # the suffix of encrypted columns


@dataclass(slots=True)
class Rotation:
    """The result of a rotation, including the data that still needs an old key."""

    merchants: int = 0
    unreadable: list[str] = field(default_factory=list)
    audit_log_needs_former_key: bool = False
    sign_ins: int = 0
    sessions_expire_at: datetime | None = None

    @property
    def is_complete(self) -> bool:
        """Whether the old keys can be removed."""
        return not (self.unreadable or self.audit_log_needs_former_key or self.sign_ins)


def rotate_secrets(*, actor: str, now: datetime) -> Rotation:
    """Re-encrypt merchants' secrets and sign the audit log with the newest keys.

    Sessions move to the new key automatically, on their next request.
    """
    rotation = Rotation()
    for merchant_id in Merchant.objects.order_by("id").values_list("id", flat=True):
        _reencrypt_merchant(merchant_id, rotation)
    _reencrypt_hand_offs(rotation)
    with transaction.atomic():
        facts = {"merchants": rotation.merchants, "unreadable": len(rotation.unreadable)}
        record([change_entry("rotate_secrets", actor=actor, now=now, facts=facts)])
    renew_signatures(actor=actor, now=now)
    seal_audit_log()
    rotation.audit_log_needs_former_key = chain_needs_fallback_key()
    _count_old_sessions(rotation)
    return rotation


@transaction.atomic(durable=True)
def _reencrypt_merchant(merchant_id: str, rotation: Rotation) -> None:
    """Re-encrypt a merchant's credentials, store settings, webhook secrets and signing keys."""
    merchant = locks.merchant(merchant_id)
    if merchant is None:
        return
    endpoints = WebhookEndpoint.objects.select_for_update().filter(merchant=merchant)
    credentials = merchant.provider_credentials.all()
    changed = [_reencrypt_credentials(row, row.handler, rotation) for row in credentials]
    changed += [_reencrypt_credentials(row, row.kind, rotation) for row in merchant.stores.all()]
    changed += [_reencrypt_row(row, merchant_id, rotation) for row in endpoints]
    changed += [_reencrypt_row(row, merchant_id, rotation) for row in merchant.signing_keys.all()]
    rotation.merchants += any(changed)


def _reencrypt_hand_offs(rotation: Rotation) -> None:
    """Re-encrypt the URLs of open challenges."""
    unresolved = Operation.objects.filter(status=Operation.Status.INDETERMINATE)
    for operation_id in unresolved.exclude(action_url_sealed="").values_list("id", flat=True):
        with transaction.atomic(durable=True):
            operation = locks.operation(operation_id)
            _reencrypt_row(operation, operation.merchant_id, rotation)


def _reencrypt_credentials(
    row: ProviderCredential | Store, prefix: str, rotation: Rotation
) -> bool:
    """Re-encrypt one handler's or store's values. Return whether any used an old key.

    `updated_at` stays: no value changes.
    """
    outdated = [name for name, ciphertext in row.sealed.items() if needs_fallback_key(ciphertext)]
    for name in outdated:
        try:
            row.sealed[name] = rotate(row.sealed[name])
        except SecretUnreadable:
            rotation.unreadable.append(f"{row.merchant_id} ({prefix}_{name})")
    if outdated:
        row.save(update_fields=["sealed"])
    return bool(outdated)


def _reencrypt_row(
    row: WebhookEndpoint | SigningKey | Operation, merchant_id: str, rotation: Rotation
) -> bool:
    """Re-encrypt a row's secrets. Return whether any used an old key."""
    names = [field.name for field in row._meta.fields if field.name.endswith(ENCRYPTED_SUFFIX)]
    outdated = [name for name in names if needs_fallback_key(getattr(row, name))]
    for name in outdated:
        try:
            setattr(row, name, rotate(getattr(row, name)))
        except SecretUnreadable:
            rotation.unreadable.append(f"{merchant_id} ({name.removesuffix(ENCRYPTED_SUFFIX)})")
    if outdated:
        row.save(update_fields=outdated)
    return bool(outdated)


def _count_old_sessions(rotation: Rotation) -> None:
    """Count the sessions that are still signed with an old key."""
    for session in Session.objects.filter(expire_date__gt=Now()).iterator():
        try:
            signing.loads(
                session.session_data,
                key=settings.SECRET_KEY,
                salt=SessionStore().key_salt,
                fallback_keys=[],
            )
        except signing.BadSignature:
            rotation.sign_ins += 1
            ends = [session.expire_date, rotation.sessions_expire_at or session.expire_date]
            rotation.sessions_expire_at = max(ends)

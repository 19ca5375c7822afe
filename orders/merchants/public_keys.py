"""Register and revoke the public keys with which an API client must sign its requests.

Both the keys and the requirement belong to a role and name, so a replacement API key inherits
them. Every change applies within five seconds.
"""

from __future__ import annotations

import re
from datetime import datetime
from typing import Any

from django.db import transaction
from django.db.models import QuerySet

from audit.record import record
from orders.base.public_keys import from_jwk, parse_public_key, thumbprint, to_jwk
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import Kind, log_revocation, serial_key
from orders.mails.security_notices import notify_managers
from orders.merchants.lookup import find_merchant
from orders.models import ApiKey, ClientPublicKey
from orders.models.client_keys import MAX_KEY_ID_LENGTH, public_keys_of

KEY_ID = re.compile(rf"[!#-\[\]-~]{{1,{MAX_KEY_ID_LENGTH}}}")
MAX_ACTIVE_KEYS = 10


class InvalidKeyId(ValueError):
    """The key ID is malformed, taken, or names no active key."""


class TooManyKeys(ValueError):
    """The client already has `MAX_ACTIVE_KEYS` public keys."""


@transaction.atomic(durable=True)
def add_public_key(
    api_key: ApiKey, *, text: str, key_id: str = "", actor: str, now: datetime
) -> ClientPublicKey:
    """Register a PEM or JWK public key and require signatures. Repeating this changes nothing.

    `key_id` defaults to the JWK's `kid`, or else to the key's thumbprint.

    Raises:
        InvalidKey, InvalidKeyId, TooManyKeys
    """
    key, own_id = parse_public_key(text)
    key_id, jwk = key_id or own_id or thumbprint(key), to_jwk(key)
    if not KEY_ID.fullmatch(key_id):
        raise InvalidKeyId(
            f"A key ID has at most {MAX_KEY_ID_LENGTH} ASCII characters, without spaces, double"
            " quotes or backslashes."
        )
    find_merchant(api_key.merchant_id, lock=True)
    active = {row.key_id: row for row in public_keys_of(api_key).filter(revoked_at=None)}
    if existing := active.get(key_id):
        if existing.jwk != jwk:
            raise InvalidKeyId(f"Another public key has the ID {key_id}. Choose a new ID.")
        return existing
    if len(active) >= MAX_ACTIVE_KEYS:
        raise TooManyKeys(f"There are already {MAX_ACTIVE_KEYS} public keys. Revoke one first.")
    row = ClientPublicKey.objects.create(
        merchant_id=api_key.merchant_id,
        role=api_key.role,
        name=api_key.name,
        key_id=key_id,
        jwk=jwk,
        created_at=now,
    )
    _keys_of_client(api_key).update(requires_signature=True)
    _audit("add_public_key", api_key, actor=actor, now=now, **_facts(row))
    change = f"added the public signing key {key_id} for {api_key.actor}"
    notify_managers(api_key.merchant_id, change, actor=actor, now=now)
    return row


@transaction.atomic(durable=True)
def revoke_public_key(api_key: ApiKey, *, key_id: str, actor: str, now: datetime) -> int:
    """Revoke a public key and return how many remain. Signatures stay required even if none does.

    Raises:
        InvalidKeyId
    """
    find_merchant(api_key.merchant_id, lock=True)
    active = {row.key_id: row for row in public_keys_of(api_key).filter(revoked_at=None)}
    if key_id not in active:
        raise InvalidKeyId(f"{api_key.actor} has no active public key with that ID.")
    _revoke(active[key_id], api_key, actor=actor, now=now)
    return len(active) - 1


@transaction.atomic(durable=True)
def allow_unsigned_requests(api_key: ApiKey, *, actor: str, now: datetime) -> None:
    """Stop requiring signatures, and revoke the remaining public keys."""
    find_merchant(api_key.merchant_id, lock=True)
    for row in public_keys_of(api_key).filter(revoked_at=None):
        _revoke(row, api_key, actor=actor, now=now)
    if _keys_of_client(api_key).filter(requires_signature=True).update(requires_signature=False):
        _audit("allow_unsigned_requests", api_key, actor=actor, now=now)
        change = f"stopped requiring signed requests from {api_key.actor}"
        notify_managers(api_key.merchant_id, change, actor=actor, now=now)


def inherits_requirement(api_key: ApiKey) -> bool:
    """Whether a new API key must sign. Revoked keys count: a leaked key is revoked first."""
    return _keys_of_client(api_key).filter(requires_signature=True).exists()


def _keys_of_client(api_key: ApiKey) -> QuerySet[ApiKey]:
    return ApiKey.objects.filter(
        merchant_id=api_key.merchant_id, role=api_key.role, name=api_key.name
    )


def _revoke(row: ClientPublicKey, api_key: ApiKey, *, actor: str, now: datetime) -> None:
    row.revoked_at = now
    row.save(update_fields=["revoked_at"])
    log_revocation(Kind.REVOKE_PUBLIC_KEY, row.merchant_id, key=serial_key(row))
    _audit("revoke_public_key", api_key, actor=actor, now=now, **_facts(row))


def _facts(row: ClientPublicKey) -> dict[str, str]:
    return {"key_id": row.key_id, "thumbprint": thumbprint(from_jwk(row.jwk))}


def _audit(action: str, api_key: ApiKey, *, actor: str, now: datetime, **facts: Any) -> None:
    facts |= {"role": api_key.role, "name": api_key.name}
    record(
        [change_entry(action, actor=actor, now=now, facts=facts, merchant_id=api_key.merchant_id)]
    )

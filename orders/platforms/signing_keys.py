"""A merchant's ES256 signing keys: created on first use, and rotated with an overlap."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.record import record
from orders.base.public_keys import thumbprint, to_jwk
from orders.core.audit_entries import change_entry
from orders.merchants.lookup import find_merchant
from orders.models import SigningKey
from orders.models.secrets import decrypt, encrypt

# A new key is published this long before it signs, so that cached profiles have it by then.
LEAD_TIME = timedelta(hours=1)
# A replaced key stays published this long after its last signature.
OVERLAP = timedelta(days=7)


@dataclass(frozen=True, slots=True, kw_only=True)
class CurrentKey:
    kid: str
    private_key: ec.EllipticCurvePrivateKey


def current_key(merchant_id: str, *, now: datetime | None = None) -> CurrentKey:
    """Return the key to sign with. Raises `SecretUnreadable`."""
    now = now or timezone.now()
    keys = _published(merchant_id, now)
    key = next(key for key in keys if key.signs_until is None or key.signs_until > now)
    pem = decrypt(key.private_key_sealed).encode()
    private_key = serialization.load_pem_private_key(pem, password=None)
    assert isinstance(private_key, ec.EllipticCurvePrivateKey)
    return CurrentKey(kid=key.kid, private_key=private_key)


def published_jwks(merchant_id: str, *, now: datetime | None = None) -> list[dict[str, str]]:
    """Return the public keys that verify the merchant's signatures, oldest first."""
    return [key.public_jwk for key in _published(merchant_id, now or timezone.now())]


@transaction.atomic(durable=True)
def rotate_signing_key(
    *, merchant_id: str, revoke: bool = False, actor: str, now: datetime
) -> list[SigningKey]:
    """Add a key and return all published keys, oldest first.

    With `revoke`, the earlier keys are deleted and the new one signs at once.

    Raises:
        NoSuchMerchant
    """
    keys = find_merchant(merchant_id, lock=True).signing_keys
    before = [key.kid for key in _published(merchant_id, now)]
    if revoke:
        keys.all().delete()
    else:
        handover = now + LEAD_TIME
        keys.filter(signs_until=None).update(
            signs_until=handover, published_until=handover + OVERLAP
        )
    key = _generate(merchant_id)
    key.save()
    facts = {"before": before, "after": key.kid, "revoked": revoke}
    record(
        [
            change_entry(
                "rotate_signing_key", actor=actor, now=now, facts=facts, merchant_id=merchant_id
            )
        ]
    )
    return _published(merchant_id, now)


def _published(merchant_id: str, now: datetime) -> list[SigningKey]:
    is_published = Q(published_until=None) | Q(published_until__gt=now)
    rows = SigningKey.objects.filter(is_published, merchant=merchant_id).order_by("id")
    if keys := list(rows):
        return keys
    # Of simultaneous first uses, the unique constraint keeps one key, and all read that one.
    SigningKey.objects.bulk_create([_generate(merchant_id)], ignore_conflicts=True)
    return list(rows.all())


def _generate(merchant_id: str) -> SigningKey:
    private_key = ec.generate_private_key(ec.SECP256R1())
    pem = private_key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    public_key = private_key.public_key()
    use = {"kid": thumbprint(public_key), "alg": "ES256", "use": "sig"}
    return SigningKey(
        merchant_id=merchant_id,
        public_jwk=to_jwk(public_key) | use,
        private_key_sealed=encrypt(pem.decode()),
    )

"""Signatures that the database cannot make: their secrets follow from SECRET_KEY.

New ones are made with the present key; those of SECRET_KEY_FALLBACKS are still recognised.
"""

from __future__ import annotations

import hmac
from dataclasses import dataclass
from hashlib import sha256

from django.conf import settings
from django.utils.encoding import force_bytes


@dataclass(frozen=True, slots=True)
class Signature:
    """An HMAC-SHA-256 in hex, and the name of its secret, which does not tell the secret."""

    key_id: str
    value: str


def sign(text: str | bytes) -> Signature:
    """Sign a text with the present secret."""
    key_id, secret = next(iter(_secrets().items()))
    return Signature(key_id, hmac.digest(secret, force_bytes(text), "sha256").hex())


def is_genuine(text: str | bytes, signature: Signature) -> bool:
    """Whether a secret that is here, present or former, made this signature of the text."""
    secret = _secrets().get(signature.key_id)
    if secret is None:
        return False
    expected = hmac.digest(secret, force_bytes(text), "sha256").hex()
    return hmac.compare_digest(expected.encode(), signature.value.encode())


def known_key_ids() -> list[str]:
    """Return the names of the secrets that are here, the present one first."""
    return list(_secrets())


def is_present(key_id: str) -> bool:
    """Whether this is the name of the secret that new signatures are made with."""
    return key_id == next(iter(_secrets()))


def _secrets() -> dict[str, bytes]:
    """Return the secrets by their names, the present one first."""
    secrets = {}
    for key in map(str, (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS)):
        secret = sha256(b"sarvex audit chain\0" + key.encode()).digest()
        secrets[sha256(secret).hexdigest()[:8]] = secret
    return secrets

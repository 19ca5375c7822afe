"""HMAC signatures with keys derived from SECRET_KEY, so database access cannot forge them.

The current key signs. Keys from SECRET_KEY_FALLBACKS only verify.
"""

from __future__ import annotations

import hmac
from dataclasses import dataclass
from hashlib import sha256

from django.conf import settings
from django.utils.encoding import force_bytes


@dataclass(frozen=True, slots=True)
class Signature:
    """A hex HMAC-SHA-256, and an id that identifies its key without revealing it."""

    key_id: str
    value: str


def sign(text: str | bytes) -> Signature:
    """Sign the text with the current key."""
    key_id, secret = next(iter(_secrets().items()))
    return Signature(key_id, hmac.digest(secret, force_bytes(text), "sha256").hex())


def is_valid_signature(text: str | bytes, signature: Signature) -> bool:
    """Whether the signature is valid under the current key or a fallback."""
    secret = _secrets().get(signature.key_id)
    if secret is None:
        return False
    expected = hmac.digest(secret, force_bytes(text), "sha256").hex()
    return hmac.compare_digest(expected.encode(), signature.value.encode())


def known_key_ids() -> list[str]:
    """Return the ids of the configured keys, the current one first."""
    return list(_secrets())


def is_current_key(key_id: str) -> bool:
    """Whether this is the id of the current signing key."""
    return key_id == next(iter(_secrets()))


def _secrets() -> dict[str, bytes]:
    """Return the signing keys by id, the current one first."""
    secrets = {}
    for key in map(str, (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS)):
        secret = sha256(b"sarvex audit chain\0" + key.encode()).digest()
        secrets[sha256(secret).hexdigest()[:8]] = secret
    return secrets

"""Encryption of stored secrets. To rotate keys, add the new key at the front of the list."""

from __future__ import annotations

from base64 import urlsafe_b64encode
from datetime import UTC, datetime
from functools import lru_cache

from cryptography.fernet import Fernet, InvalidToken, MultiFernet
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from django.conf import settings


class SecretUnreadable(Exception):
    """No configured key decrypts the secret: its key was removed before it was re-encrypted."""


def encrypt(secret: str) -> str:
    """Encrypt a secret with the newest key. An empty secret stays empty."""
    return encrypt_bytes(secret.encode()) if secret else ""


def encrypt_bytes(data: bytes) -> str:
    return _keys()[0].encrypt(data).decode()


def decrypt(encrypted: str) -> str:
    """Decrypt a secret with any configured key. Raises `SecretUnreadable` if none works."""
    return _decrypt_cached(encrypted, _keys()) if encrypted else ""


def rotate(encrypted: str) -> str:
    """Encrypt a stored secret again with the newest key, keeping its `encrypted_at`.

    Raises:
        SecretUnreadable
    """
    return MultiFernet(_keys()).rotate(encrypted).decode() if decrypt(encrypted) else ""


def encrypted_at(encrypted: str) -> datetime | None:
    """Return when a secret was stored, in whole seconds, or None if it is unreadable."""
    try:
        return datetime.fromtimestamp(MultiFernet(_keys()).extract_timestamp(encrypted), UTC)
    except InvalidToken:
        return None


def needs_fallback_key(encrypted: str) -> bool:
    """Whether the newest key cannot decrypt the secret."""
    try:
        return bool(encrypted) and not _keys()[0].decrypt(encrypted.encode())
    except InvalidToken:
        return True


@lru_cache(maxsize=1024)
def _decrypt_cached(ciphertext: str, keys: tuple[Fernet, ...]) -> str:
    return decrypt_bytes(ciphertext, keys).decode()


def decrypt_bytes(ciphertext: str, keys: tuple[Fernet, ...] = ()) -> bytes:
    """Decrypt without a cache, by default with any configured key. Raises `SecretUnreadable`."""
    try:
        return MultiFernet(keys or _keys()).decrypt(ciphertext.encode())
    except InvalidToken as error:
        raise SecretUnreadable(
            "no configured key can decrypt this secret: restore the old key in"
            " SARVEX_ENCRYPTION_KEYS or SECRET_KEY_FALLBACKS, then run rotate_secrets"
        ) from error


def _keys() -> tuple[Fernet, ...]:
    """Return the keys, newest first; those derived from SECRET_KEY follow the configured ones."""
    return _fernets(
        tuple(settings.SARVEX_ENCRYPTION_KEYS),
        (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS),
        tuple(settings.MISREAD_ENCRYPTION_KEYS),
    )


@lru_cache(maxsize=8)
def _fernets(
    configured: tuple[str, ...], secret_keys: tuple[str, ...], misread: tuple[str, ...]
) -> tuple[Fernet, ...]:
    return tuple(Fernet(key) for key in (*configured, *map(_derived, secret_keys), *misread))


def _derived(secret_key: str) -> str:
    derivation = HKDF(algorithm=SHA256(), length=32, salt=None, info=b"sarvex provider secrets")
    return urlsafe_b64encode(derivation.derive(secret_key.encode())).decode()

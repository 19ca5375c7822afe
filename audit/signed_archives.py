"""Signed ZIP archives. The archive's comment ends with a signature of all preceding bytes.

The signature is Ed25519 (RFC 8032), with a key derived from SECRET_KEY. The file includes the
public key, so any machine can detect a changed byte. Only that key identifies the signer: a forged
archive can have a valid signature too, but under a different key.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from io import BytesIO
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from django.conf import settings

# Lower case only, or changing the case of a hex digit would go undetected.
_COMMENT = re.compile(rb"sarvex ed25519 ([0-9a-f]{64}) ([0-9a-f]{128})\Z")
_SIGNATURE_LENGTH = 128  # characters
_ZIP_EPOCH = (1980, 1, 1, 0, 0, 0)


class InvalidArchive(Exception):
    """The file is unsigned, or was changed after it was signed."""


@dataclass(frozen=True, slots=True)
class SignedArchive:
    """The files in a verified archive, and the signer's public key."""

    members: dict[str, bytes]
    key: str


def sign_archive(members: dict[str, bytes]) -> bytes:
    """Return a ZIP archive of the files, signed with the current key."""
    private_key = _private_keys()[0]
    buffer = BytesIO()
    with ZipFile(buffer, "w", ZIP_DEFLATED) as archive:
        for name, content in members.items():
            info = ZipInfo(name, _ZIP_EPOCH)
            archive.writestr(info, content, ZIP_DEFLATED)
        comment = f"sarvex ed25519 {_public_key(private_key)} "
        archive.comment = comment.encode() + b"0" * _SIGNATURE_LENGTH
    signed = buffer.getvalue()[:-_SIGNATURE_LENGTH]
    return signed + private_key.sign(signed).hex().encode()


def open_signed_archive(content: bytes) -> SignedArchive:
    """Verify and unpack an archive. Raises `InvalidArchive` if any byte was changed."""
    match = _COMMENT.search(content)
    if match is None:
        raise InvalidArchive("it does not end with a signature of Sarvex")
    key, signature = (bytes.fromhex(part.decode()) for part in match.groups())
    try:
        Ed25519PublicKey.from_public_bytes(key).verify(signature, content[:-_SIGNATURE_LENGTH])
    except InvalidSignature:
        raise InvalidArchive("it was changed after it was signed") from None
    with ZipFile(BytesIO(content)) as archive:
        return SignedArchive({name: archive.read(name) for name in archive.namelist()}, key.hex())


def own_public_keys() -> list[str]:
    """Return this installation's public keys, the current one first."""
    return [_public_key(private_key) for private_key in _private_keys()]


def _public_key(private_key: Ed25519PrivateKey) -> str:
    return private_key.public_key().public_bytes_raw().hex()


def _private_keys() -> list[Ed25519PrivateKey]:
    return [
        Ed25519PrivateKey.from_private_bytes(
            HKDF(algorithm=SHA256(), length=32, salt=None, info=b"sarvex sealed files").derive(
                str(secret).encode()
            )
        )
        for secret in (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS)
    ]

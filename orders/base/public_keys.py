"""Ed25519 and P-256 public keys, read from PEM or JWK and written as JWK."""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections.abc import Mapping
from hashlib import sha256
from typing import Any

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.serialization import load_der_public_key
from django.utils.http import urlsafe_base64_encode

PublicKey = Ed25519PublicKey | ec.EllipticCurvePublicKey

MAX_LENGTH = 16_384
PRIVATE_JWK_FIELD = re.compile(r"""["'“](?:d|k)\\?["'”]\s*:""")
PEM = re.compile(r"BEGIN\s+PUBLIC\s+KEY-+([^-]+)-+END\s+PUBLIC\s+KEY")

IS_PRIVATE = (
    "This is a private key, which must stay with the client. Nothing was saved. Use its public"
    " key: openssl pkey -in private.pem -pubout"
)
UNSUPPORTED = "Only Ed25519 and P-256 (ES256) keys are supported."
DAMAGED = "The public key is incomplete or damaged."


class InvalidKey(ValueError):
    """Not a usable public key. The message never quotes the input."""


class UnsupportedKey(InvalidKey):
    """A key of another type or curve."""


def decode_key_file(content: bytes) -> str:
    """Return a key file's text. Windows PowerShell redirects output as UTF-16."""
    return content.decode(json.detect_encoding(content), errors="replace")


def parse_public_key(text: str) -> tuple[PublicKey, str]:
    """Return the key in a PEM block, a JWK or a JWK Set of one key, and its `kid` if it has one.

    Raises:
        InvalidKey
    """
    if "PRIVATE KEY" in " ".join(text.upper().split()) or PRIVATE_JWK_FIELD.search(text):
        raise InvalidKey(IS_PRIVATE)
    if len(text) > MAX_LENGTH:
        raise InvalidKey("This is too long to be a public key.")
    text = text.replace("\ufeff", "").replace("\xa0", " ").strip()
    if text.startswith("{"):
        jwk = _only_jwk(text)
        return from_jwk(jwk), jwk.get("kid", "")
    if "PUBLIC" in text and "BEGIN" in text:
        return _from_pem(text), ""
    raise InvalidKey("Expected a public key as PEM (-----BEGIN PUBLIC KEY-----) or as a JWK.")


def from_jwk(jwk: Mapping[str, Any]) -> PublicKey:
    """Return the public key of a JWK (RFC 7517, RFC 8037). Raises `InvalidKey`."""
    key_type = (jwk.get("kty"), jwk.get("crv"))
    if jwk.get("use", "sig") != "sig":
        raise UnsupportedKey('The key is not for signatures: its "use" must be "sig".')
    try:
        if key_type == ("OKP", "Ed25519") and jwk.get("alg") in (None, "EdDSA", "Ed25519"):
            return Ed25519PublicKey.from_public_bytes(_decode(jwk["x"]))
        if key_type == ("EC", "P-256") and jwk.get("alg") in (None, "ES256"):
            x, y = (int.from_bytes(_decode(jwk[name])) for name in "xy")
            return ec.EllipticCurvePublicNumbers(x, y, ec.SECP256R1()).public_key()
    except KeyError, TypeError, ValueError:
        raise InvalidKey(DAMAGED) from None
    raise UnsupportedKey(
        f"{UNSUPPORTED} The JWK's kty, crv and optional alg must be OKP, Ed25519 and EdDSA, or EC,"
        " P-256 and ES256."
    )


def to_jwk(key: PublicKey) -> dict[str, str]:
    """Return the required fields of the key's JWK."""
    if isinstance(key, Ed25519PublicKey):
        return {"crv": "Ed25519", "kty": "OKP", "x": urlsafe_base64_encode(key.public_bytes_raw())}
    point = key.public_numbers()
    x, y = (urlsafe_base64_encode(value.to_bytes(32)) for value in (point.x, point.y))
    return {"crv": "P-256", "kty": "EC", "x": x, "y": y}


def thumbprint(key: PublicKey) -> str:
    """Return the key's SHA-256 JWK thumbprint (RFC 7638)."""
    canonical = json.dumps(to_jwk(key), sort_keys=True, separators=(",", ":"))
    return urlsafe_base64_encode(sha256(canonical.encode()).digest())


def _only_jwk(text: str) -> dict[str, Any]:
    try:
        document = json.loads(text)
    except ValueError, RecursionError:
        raise InvalidKey("The JWK is not valid JSON.") from None
    jwks = document.get("keys", [document])
    if not isinstance(jwks, list) or len(jwks) != 1 or not isinstance(jwks[0], dict):
        raise InvalidKey("The JWK Set must contain exactly one key. Add keys one at a time.")
    if not isinstance(jwks[0].get("kid", ""), str):
        raise InvalidKey('The JWK\'s "kid" must be a string.')
    return jwks[0]


def _from_pem(text: str) -> PublicKey:
    if "RSA PUBLIC KEY" in text:
        raise UnsupportedKey(UNSUPPORTED)
    # A key copied from JSON or an environment file has escaped line breaks.
    blocks = PEM.findall(re.sub(r"\\[rn]", " ", text))
    if len(blocks) > 1:
        raise InvalidKey("There is more than one public key. Add keys one at a time.")
    try:
        key = load_der_public_key(b64decode("".join(blocks[0].split()), validate=True))
    except UnsupportedAlgorithm:
        raise UnsupportedKey(UNSUPPORTED) from None
    except IndexError, ValueError:
        raise InvalidKey(DAMAGED) from None
    if isinstance(key, Ed25519PublicKey):
        return key
    if isinstance(key, ec.EllipticCurvePublicKey) and isinstance(key.curve, ec.SECP256R1):
        return key
    raise UnsupportedKey(UNSUPPORTED)


def _decode(value: str) -> bytes:
    return b64decode(value + "=" * (-len(value) % 4), altchars=b"-_", validate=True)

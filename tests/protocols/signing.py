"""A client that signs requests without the library that the server uses."""

from __future__ import annotations

import hashlib
from base64 import b64encode
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from django.utils import timezone

from orders.base.public_keys import to_jwk
from orders.merchants.public_keys import add_public_key
from orders.models import ApiKey
from orders.models.merchants import hash_api_key


def p256() -> ec.EllipticCurvePrivateKey:
    return ec.generate_private_key(ec.SECP256R1())


def pem_of(private_key) -> str:
    public_key = private_key.public_key()
    return public_key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()


def row_of(api_key: str) -> ApiKey:
    return ApiKey.objects.get(hash=hash_api_key(api_key))


@dataclass
class Signer:
    key_id: str = "k1"
    key: ec.EllipticCurvePrivateKey | Ed25519PrivateKey = field(
        default_factory=Ed25519PrivateKey.generate
    )

    @property
    def jwk(self) -> dict[str, str]:
        return {"kid": self.key_id, **to_jwk(self.key.public_key())}

    def register(self, api_key: str) -> Signer:
        add_public_key(
            row_of(api_key),
            text=pem_of(self.key),
            key_id=self.key_id,
            actor="system:test",
            now=timezone.now(),
        )
        return self

    def sign(
        self, method, url, headers=None, body=b"", *, omit=(), parameters="", label="sig1"
    ) -> dict[str, str]:
        """Return `headers` with a digest and a signature of every component that is not omitted."""
        parts, headers = urlsplit(url), dict(headers or {})
        if body:
            digest = b64encode(hashlib.sha256(body).digest()).decode()
            headers.setdefault("Content-Digest", f"sha-256=:{digest}:")
        values = {"@method": method, "@authority": parts.netloc, "@path": parts.path}
        if "?" in url:
            values["@query"] = f"?{parts.query}"
        values |= {name.lower(): value for name, value in headers.items()}
        covered = {f'"{name}"': value for name, value in values.items() if name not in omit}
        signature_input = f'({" ".join(covered)});keyid="{self.key_id}"{parameters}'
        covered['"@signature-params"'] = signature_input
        base = "\n".join(f"{name}: {value}" for name, value in covered.items()).encode()
        if isinstance(self.key, Ed25519PrivateKey):
            signature = self.key.sign(base)
        else:
            r, s = decode_dss_signature(self.key.sign(base, ec.ECDSA(hashes.SHA256())))
            signature = r.to_bytes(32) + s.to_bytes(32)
        return headers | {
            "Signature-Input": f"{label}={signature_input}",
            "Signature": f"{label}=:{b64encode(signature).decode()}:",
        }

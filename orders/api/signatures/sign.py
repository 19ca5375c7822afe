"""Sign an outgoing request."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from urllib.parse import urlsplit

from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from http_message_signatures import HTTPMessageSigner, MappingKeyResolver

from orders.api.signatures.messages import ComponentResolver, Message, algorithm_of


def signature_headers(
    *,
    method: str,
    url: str,
    headers: Mapping[str, str],
    body: bytes,
    key: EllipticCurvePrivateKey | Ed25519PrivateKey,
    key_id: str,
    now: datetime,
) -> dict[str, str]:
    """Return the Content-Digest, Signature-Input and Signature headers to add to a request.

    The signature covers the method, authority, path, query, body and all of `headers`. `url` must
    be encoded exactly as it will be sent.
    """
    parts = urlsplit(url)
    message = Message(
        method=method,
        url=f"{parts.scheme}://{parts.netloc}",
        path=parts.path,
        query=parts.query,
        headers={name.lower(): value for name, value in headers.items()},
    )
    query = ["@query"] if parts.query else []
    signer = HTTPMessageSigner(
        signature_algorithm=algorithm_of(key.public_key()),
        key_resolver=MappingKeyResolver(public_keys={}, private_keys={key_id: key}),
        component_resolver_class=ComponentResolver,
    )
    signer.sign(
        message,
        key_id=key_id,
        created=now,
        label="sig1",
        include_alg=False,
        covered_component_ids=["@method", "@authority", "@path", *query, *message.headers],
        body=body or None,
    )
    added = ("Content-Digest", "Signature-Input", "Signature")
    return {name: message.headers[name] for name in added if name in message.headers}

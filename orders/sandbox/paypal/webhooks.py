"""Webhook events and their RSA signatures."""

from __future__ import annotations

import uuid
import zlib
from base64 import b64encode
from datetime import UTC, datetime
from functools import cache
from hashlib import sha256
from typing import TYPE_CHECKING

import orjson

from ..simulator import Account
from ..state import derived_secret
from . import rendering
from .formats import Record, format_time, new_id

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey

CERTIFICATES = "/v1/notifications/certs/"


def webhook_id(account: Account) -> str:
    return derived_secret(account.name, "paypal webhook")[:17].upper()


def emit(account: Account, event_type: str, collection: str, record: Record) -> None:
    resource = rendering.resource(account, collection, record)
    version = {} if collection == "disputes" else {"resource_version": "2.0"}
    emit_resource(account, event_type, collection.removesuffix("s"), resource, **version)


def emit_resource(
    account: Account, event_type: str, resource_type: str, resource: Record, **fields: str
) -> None:
    event_id = f"WH-{new_id()}-{new_id()}"
    event = {
        "id": event_id,
        "event_version": "1.0",
        "create_time": format_time(account.clock.now()),
        "resource_type": resource_type,
        **fields,
        "event_type": event_type,
        "resource": resource,
    }
    account.emit(event_type, orjson.dumps(event), event_id=event_id)


def signature_headers(account: Account, body: bytes, origin: str) -> dict[str, str]:
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import padding

    transmission_id, time = str(uuid.uuid4()), format_time(account.clock.now())
    message = "|".join([transmission_id, time, webhook_id(account), str(zlib.crc32(body))])
    signature = _key().sign(message.encode(), padding.PKCS1v15(), hashes.SHA256())
    return {
        "PAYPAL-TRANSMISSION-ID": transmission_id,
        "PAYPAL-TRANSMISSION-TIME": time,
        "PAYPAL-TRANSMISSION-SIG": b64encode(signature).decode(),
        "PAYPAL-AUTH-ALGO": "SHA256withRSA",
        "PAYPAL-CERT-URL": origin + certificate_path(),
    }


def certificate_path() -> str:
    """Each process has its own key, so a restart looks like a certificate rotation."""
    return f"{CERTIFICATES}CERT-{sha256(certificate()).hexdigest()[:24]}"


@cache
def certificate() -> bytes:
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization

    name = x509.Name.from_rfc4514_string("CN=Sarvex sandbox")
    builder = x509.CertificateBuilder(
        issuer_name=name,
        subject_name=name,
        public_key=_key().public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=datetime(2020, 1, 1, tzinfo=UTC),
        not_valid_after=datetime(2100, 1, 1, tzinfo=UTC),
    )
    return builder.sign(_key(), hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


@cache
def _key() -> RSAPrivateKey:
    from cryptography.hazmat.primitives.asymmetric import rsa

    return rsa.generate_private_key(public_exponent=65537, key_size=2048)

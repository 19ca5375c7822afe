"""Verify webhooks, which Sarvex signs according to Standard Webhooks 1.0."""

from __future__ import annotations

import base64
import hmac
import json
import time
from collections.abc import Mapping

from sarvex_sdk.errors import SignatureVerificationError
from sarvex_sdk.objects import Event, to_object


def construct_event(
    payload: bytes | str, headers: Mapping[str, str], secret: str, *, tolerance: float = 300
) -> Event:
    """Verify a webhook's raw body, and return its event. `id` is the same on every delivery.

    Raises `SignatureVerificationError`, also if it was sent more than `tolerance` seconds ago.
    """
    key = base64.b64decode(secret.strip().removeprefix("whsec_"), validate=True)
    if not key:  # anyone could sign with it
        raise ValueError("secret must be the endpoint's signing secret, such as whsec_….")
    values = {name.lower(): value for name, value in headers.items()}
    event_id, sent_at = values.get("webhook-id", ""), values.get("webhook-timestamp", "")
    body = payload.encode() if isinstance(payload, str) else payload
    digest = hmac.digest(key, f"{event_id}.{sent_at}.".encode() + body, "sha256")
    signatures = values.get("webhook-signature", "").encode().split()  # several after a rotation
    if not any(hmac.compare_digest(b"v1," + base64.b64encode(digest), s) for s in signatures):
        raise SignatureVerificationError("No signature matches this body and secret.")
    if abs(time.time() - int(sent_at)) > tolerance:
        raise SignatureVerificationError("The webhook's timestamp is too far from this clock.")
    return Event(json.loads(body, object_hook=to_object), id=event_id)

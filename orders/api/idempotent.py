"""Read a request's idempotency key, and build its `Claim` and HTTP response."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import partial
from typing import Any

from django.http import HttpRequest, HttpResponse

from idempotency.fingerprints import FingerprintError, fingerprint
from idempotency.responses import ActionResponse, Claim
from orders.api.problems import request_id_of
from orders.base.json_documents import time_text
from orders.core.access import Principal
from orders.core.spending.confirmations import HEADER, Confirmation
from orders.errors import Invalid, ServiceError

RESERVED_PREFIX = "sarvex:"
ACCEPTED = 202
VISIBLE_ASCII = re.compile(r"[\x21-\x7e]{1,255}")

KEY_DESCRIPTION = """\
A unique value that makes the request safe to retry. Reuse the SAME value on every retry: after a
timeout, a dropped connection, a 5xx, a 202 or a client crash. A retry with the same value never
charges twice, but a new value starts a NEW attempt. Use a new value only for a new
purchase or action, or to try another payment method after a 402. Derive the value from the purchase
(for example, your task id and step) and store it before you send the request. Do not generate it
from the clock or at random for each attempt. Must be 1 to 255 visible ASCII characters. The prefix
`sarvex:` is reserved."""


KEY_SCHEMA = {
    "type": "string",
    "minLength": 1,
    "maxLength": 255,
    "pattern": rf"^(?!{RESERVED_PREFIX})[!-~]+$",
    "examples": ["order-1001-payment-1"],
}


class KeyMissing(ServiceError):
    """The route requires an idempotency key, and the request has none."""

    code = "idempotency_key_missing"


class KeyInvalid(ServiceError):
    """The key is empty, too long, or has invalid characters."""

    code = "idempotency_key_invalid"


def key_of(request: HttpRequest) -> str:
    """Return the request's key without its pair of quotes, or "" when it has none.

    Raises:
        KeyInvalid
    """
    header = request.META.get("HTTP_IDEMPOTENCY_KEY")
    if header is None:
        return ""
    if _is_repeated(header):
        raise KeyInvalid("Send only one Idempotency-Key header.")
    key: str = header[1:-1] if len(header) >= 2 and header[0] == header[-1] == '"' else header
    if not VISIBLE_ASCII.fullmatch(key):
        raise KeyInvalid(
            "The Idempotency-Key must be 1 to 255 visible ASCII characters, without spaces."
        )
    if key.startswith(RESERVED_PREFIX):
        raise KeyInvalid(f"Idempotency keys that start with {RESERVED_PREFIX!r} are reserved.")
    return key


def _is_repeated(header: str) -> bool:
    """Whether the header appears to have been sent more than once.

    The web server joins repeated headers with a comma, which is also valid in a key. So this
    detects only equal values, as a faulty proxy or client sends them, and separately quoted ones.
    Read as one key, the joined value would not match a retry that sends the header once.
    """
    half = len(header) // 2
    are_equal = half > 0 and header == f"{header[:half]},{header[:half]}"
    return are_equal or (header[:1] == header[-1:] == '"' and '","' in header[1:-1])


def key_to_echo(request: HttpRequest) -> str:
    """Return the request's key, or "" if it is missing or invalid."""
    try:
        return key_of(request)
    except KeyInvalid:
        return ""


def required_key(request: HttpRequest) -> str:
    """Return the request's key. Raises `KeyMissing`, `KeyInvalid`."""
    key = key_of(request)
    if not key:
        raise KeyMissing(
            "This request requires an Idempotency-Key header. Send a unique value, and reuse the"
            " same value on every retry."
        )
    return key


def claim_from(
    request: HttpRequest,
    principal: Principal,
    *,
    key: str,
    route: str,
    subject: str,
    path: Mapping[str, str],
    body: Any,
) -> Claim:
    """Return the request's claim on its idempotency key.

    Raises:
        Invalid: the body holds a number that JSON readers disagree about.
    """
    content = partial(fingerprint, method=request.method or "", route=route, path=path, body=body)
    try:
        request_fingerprint = content(actor=principal.actor)
    except FingerprintError as error:
        raise Invalid(
            f"The request body contains an unsupported value: {error}.",
            errors={"body": ["Numbers must be integers within ±(2^53 - 1)."]},
        ) from error
    return Claim(
        merchant=principal.merchant_id,
        key=key,
        actor=principal.actor,
        fingerprint=request_fingerprint,
        route=route,
        subject=subject,
        request_id=request_id_of(request),
        traceparent=getattr(request, "traceparent", ""),
        content="" if subject else content(actor=""),
    )


def confirmation_from(
    request: HttpRequest, *, action: str, subject: str = "", body: Any
) -> Confirmation:
    """Return a request that widens spending, with the intent that its header names."""
    intent_id = request.headers.get(HEADER, "").strip().replace("\0", " ")
    return Confirmation(action=action, subject=subject, body=body, intent_id=intent_id)


def prefers_async(request: HttpRequest) -> bool:
    """Whether the request has `Prefer: respond-async` (RFC 7240, section 4.1)."""
    preferences = request.META.get("HTTP_PREFER", "").lower().split(",")
    return any(preference.split(";")[0].strip() == "respond-async" for preference in preferences)


def to_http_response(
    result: ActionResponse, *, key: str, respond_async: bool = False
) -> HttpResponse:
    """Build the HTTP response. A replay differs from the original only in its headers."""
    headers = {"Cache-Control": "no-store", **result.headers}
    if key:
        headers["Idempotency-Key"] = key
    if respond_async and result.status == ACCEPTED:
        headers["Preference-Applied"] = "respond-async"
    if result.replayed:
        headers["Idempotent-Replayed"] = "true"
    if result.expires_at is not None and key:
        headers["Idempotency-Expires"] = time_text(result.expires_at) or ""
    return HttpResponse(result.body, status=result.status, headers=headers)

"""Validate ACP's request headers, and canonicalise request bodies for comparison."""

from __future__ import annotations

from hashlib import sha256
from typing import Any

import orjson
from django.http import HttpRequest

from orders.api.acp.discovery import VERSION
from orders.api.acp.errors import AcpError
from orders.api.idempotent import KeyInvalid, KeyMissing

MAX_KEY_LENGTH = 255


def check_version(request: HttpRequest) -> None:
    version = request.META.get("HTTP_API_VERSION", "").strip()
    if version != VERSION:
        raise AcpError(
            f"Send the header API-Version: {VERSION}.",
            code="unsupported_api_version" if version else "missing_api_version",
            supported_versions=[VERSION],
        )


def valid_key(request: HttpRequest) -> str:
    """Return the key as sent, or "" if there is no valid one. Unlike a native key, it is opaque."""
    key: str = request.META.get("HTTP_IDEMPOTENCY_KEY", "").strip()
    return key if len(key) <= MAX_KEY_LENGTH and key.isascii() and key.isprintable() else ""


def required_key(request: HttpRequest) -> str:
    if key := valid_key(request):
        return key
    if request.META.get("HTTP_IDEMPOTENCY_KEY", "").strip():
        raise KeyInvalid(
            f"The Idempotency-Key must be 1 to {MAX_KEY_LENGTH} printable ASCII characters."
        )
    raise KeyMissing(
        "Every POST requires an Idempotency-Key header. Send a unique value, and reuse the same"
        " value on every retry."
    )


def content_digest(body: Any) -> str:
    """Return a digest that is the same for equal JSON: `1.0` is `1`, and null is not absent.

    RFC 8785 would reject the 64-bit integers that ACP allows in `metadata`.
    """
    return sha256(orjson.dumps(_normalized(body), option=orjson.OPT_SORT_KEYS)).hexdigest()


def _normalized(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _normalized(field) for name, field in value.items()}
    if isinstance(value, list):
        return [_normalized(item) for item in value]
    if isinstance(value, float) and value.is_integer() and abs(value) < 2**63:
        return int(value)
    return value

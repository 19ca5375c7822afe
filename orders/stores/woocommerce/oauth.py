"""One-legged OAuth 1.0a (RFC 5849), with the parameters in the query string."""

from __future__ import annotations

import hmac
import secrets
import time
from base64 import b64encode
from collections.abc import Mapping
from urllib.parse import quote


def sign(
    method: str, url: str, query: Mapping[str, str], *, key: str, secret: str
) -> dict[str, str]:
    """Return `query` with the OAuth parameters. `url` is the one that the store knows itself by."""
    params = {
        **query,
        "oauth_consumer_key": key,
        "oauth_nonce": secrets.token_hex(16),
        "oauth_signature_method": "HMAC-SHA256",
        "oauth_timestamp": str(int(time.time())),
    }
    message = "&".join(_escape(part) for part in (method, url, query_string(params)))
    signature = hmac.digest(f"{secret}&".encode(), message.encode(), "sha256")
    return params | {"oauth_signature": b64encode(signature).decode()}


def query_string(params: Mapping[str, str]) -> str:
    return "&".join(f"{_escape(name)}={_escape(params[name])}" for name in sorted(params))


def _escape(text: str) -> str:
    return quote(text, safe="")

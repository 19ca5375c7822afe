"""Requests for an API key, which a shop's administrator approves at `/wc-auth/v1/authorize`.

A random state identifies each request. It accepts one key, and only its user can claim that key.
Requests are kept in Redis, so every function can raise `redis.RedisError`. A lost request is
treated as expired.
"""

from __future__ import annotations

import json
import secrets
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from hashlib import sha256
from typing import Any
from urllib.parse import urlencode

from django.views.decorators.debug import sensitive_variables

from idempotency.redis_client import redis_client
from orders.models.secrets import decrypt, encrypt
from orders.stores.woocommerce.site_urls import site_url

KIND, SCOPE = "woocommerce", "read_write"
LIFETIME = timedelta(minutes=15)  # for the key to arrive, and then again to claim it


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyRequest:
    state: str = field(repr=False)
    url: str
    moved: bool
    encrypted_key: str = field(repr=False)  # empty until the shop has sent it

    def approval_url(self, *, return_url: str, callback_url: str) -> str:
        query = {
            "app_name": "Sarvex",
            "scope": SCOPE,
            "user_id": self.state,
            "return_url": return_url,
            "callback_url": callback_url,
        }
        return f"{site_url(self.url)}/wc-auth/v1/authorize?{urlencode(query)}"

    def options(self) -> dict[str, str]:
        """Return the settings for `set_store`."""
        return {**json.loads(decrypt(self.encrypted_key)), "url": self.url}


def create(*, merchant_id: str, actor: str, url: str, moved: bool) -> str:
    """Return the state of a new request."""
    state = secrets.token_hex(32)
    fields = {"owner": [merchant_id, actor], "url": url, "moved": moved}
    redis_client().set(_names(state)[0], json.dumps(fields), ex=LIFETIME)
    return state


def find(state: str, *, merchant_id: str, actor: str) -> KeyRequest | None:
    """Return the request, if it is open and belongs to this user."""
    stored: Any = redis_client().mget(_names(state))
    fields = json.loads(stored[0] or "{}")
    if fields.pop("owner", None) != [merchant_id, actor]:
        return None
    return KeyRequest(state=state, encrypted_key=(stored[1] or b"").decode(), **fields)


@sensitive_variables()
def accept_key(state: str, key: Mapping[str, str]) -> bool:
    """Keep an open request's first key, which is unverified. Return whether it was kept."""
    redis, (request_name, key_name) = redis_client(), _names(state)
    return bool(
        redis.exists(request_name)
        and redis.set(key_name, encrypt(json.dumps(key)), nx=True, ex=LIFETIME)
        and redis.expire(request_name, LIFETIME)
    )


def claim(state: str, *, merchant_id: str, actor: str) -> KeyRequest | None:
    """Close the user's request and return it. Of concurrent calls, only one gets it."""
    request = find(state, merchant_id=merchant_id, actor=actor)
    request_name, key_name = _names(state)
    if request is None or not redis_client().delete(request_name):
        return None
    redis_client().delete(key_name)
    return request


def _names(state: str) -> tuple[str, str]:
    name = f"sarvex:key-request:{sha256(state.encode(errors='replace')).hexdigest()}"
    return name, f"{name}:key"

"""Authentication. API keys and OAuth tokens are cached briefly, so a replay needs no SQL."""

from __future__ import annotations

import time
from collections import OrderedDict
from collections.abc import Callable, Sequence
from datetime import timedelta
from threading import Lock
from typing import NamedTuple

from django.http import HttpRequest
from django.utils import timezone
from drf_spectacular.extensions import OpenApiAuthenticationExtension
from rest_framework.authentication import BaseAuthentication
from rest_framework.request import Request

from idempotency.refresh_lock import refreshing
from idempotency.write_buffer import WriteBuffer
from orders.api import rate_limits
from orders.api.problems import django_request
from orders.api.signatures.errors import UnknownKey
from orders.api.signatures.verify import verify_request
from orders.base.public_keys import PublicKey, from_jwk
from orders.core.access import Principal
from orders.errors import ServiceError, Unauthenticated
from orders.models import ApiKey, Merchant
from orders.models.client_keys import public_keys_of
from orders.models.merchants import hash_api_key, hash_store_key

AGENT, MERCHANT, OPERATOR = ApiKey.Role.AGENT, ApiKey.Role.MERCHANT, ApiKey.Role.OPERATOR

# Every process rejects a revoked key within this time. The documented limit is five seconds.
CACHE_TTL = 3.0
MAX_CACHED_CLIENTS = 10_000
LAST_USE_RESOLUTION = timedelta(minutes=1)
VERIFIED = "sarvex.verified_signature"


class Forbidden(ServiceError):
    """The key is valid, but its role may not do this."""

    code = "forbidden"


class Client(NamedTuple):
    principal: Principal
    public_keys: dict[str, PublicKey]
    fresh_until: float  # on the monotonic clock
    lock: Lock


_clients: OrderedDict[str, Client] = OrderedDict()


class ApiKeyAuthentication(BaseAuthentication):
    """`Authorization: Bearer <api key>`."""

    def authenticate(self, request: Request) -> tuple[Principal, None]:
        """Return the caller's principal. Raises `Unauthenticated`, `RateLimited`."""
        return principal_of(django_request(request)), None

    def authenticate_header(self, request: Request) -> str:
        """Return the `WWW-Authenticate` value for DRF's own 401 responses."""
        return 'Bearer realm="sarvex"'


def principal_of(
    request: HttpRequest,
    *,
    api_key: str = "",
    signed_headers: Sequence[str] = (),
    is_store: bool = False,
) -> Principal:
    """Return the principal of the request's API key, and verify the signature if it needs one.

    `api_key` replaces the bearer token. `signed_headers` are further headers, in lower case, that
    the signature must cover if the request has them. A store's key is valid only with `is_store`,
    and no other key is.

    Raises:
        Unauthenticated: a `SignatureError` if the API key itself is valid.
        RateLimited: for the key's requests, or in place of `Unauthenticated`.
        IncompleteBody, PayloadTooLarge: from reading the body for its digest.
    """
    try:
        digest = (hash_store_key if is_store else hash_api_key)(api_key or bearer_token(request))
        principal = _authenticate(request, digest, signed_headers)
    except Unauthenticated as error:
        rate_limits.count_failure(request, error)
        raise
    rate_limits.count_request(request, principal)
    return principal


def clear_cache() -> None:
    """Clear the cache of API keys and tokens."""
    _clients.clear()


def evict_client(cache_key: str) -> None:
    _clients.pop(cache_key, None)


def cached_client(cache_key: str, look_up: Callable[[str], Client]) -> Client | None:
    """Return the cached client, if there is one. One thread looks up a stale one again."""
    client = _clients.get(cache_key)
    if client is not None and time.monotonic() >= client.fresh_until:
        with refreshing(client.lock):
            client = _clients.get(cache_key)
            if client is None or time.monotonic() >= client.fresh_until:
                client = look_up(cache_key)
    return client


def cache_client(
    cache_key: str, principal: Principal, public_keys: dict[str, PublicKey], *, fresh_until: float
) -> Client:
    client = _clients[cache_key] = Client(principal, public_keys, fresh_until, Lock())
    while len(_clients) > MAX_CACHED_CLIENTS:
        _clients.popitem(last=False)
    return client


def _authenticate(request: HttpRequest, digest: str, signed_headers: Sequence[str]) -> Principal:
    client = cached_client(digest, _look_up)
    if client is not None:
        try:
            return _verified(request, client, signed_headers)
        except UnknownKey:
            pass  # the public key may have just been added
    return _verified(request, _look_up(digest), signed_headers)


def bearer_token(request: HttpRequest) -> str:
    scheme, _, token = str(request.META.get("HTTP_AUTHORIZATION", "")).partition(" ")
    if scheme.lower() != "bearer" or not token.strip():
        raise Unauthenticated("Send your API key as `Authorization: Bearer <api key>`.")
    return token.strip()


def _verified(request: HttpRequest, client: Client, signed_headers: Sequence[str]) -> Principal:
    if client.principal.requires_signature:
        # A view may authenticate a request more than once.
        check = (client.principal.api_key_id, *signed_headers)
        if request.META.get(VERIFIED) != check:
            verify_request(request, client.public_keys.get, signed_headers=signed_headers)
            request.META[VERIFIED] = check
    return client.principal


def _look_up(digest: str) -> Client:
    # Computed before the query, so that a stalled process does not cache the key for longer.
    fresh_until = time.monotonic() + CACHE_TTL
    # The lookup is by the hash of a secret with 256 random bits, so its timing leaks nothing.
    key = ApiKey.objects.select_related("merchant").filter(hash=digest, revoked_at=None).first()
    if key is None:
        evict_client(digest)
        raise Unauthenticated("The API key is invalid or has been revoked.")
    now = timezone.now()
    if key.last_used_at is None or now - key.last_used_at > LAST_USE_RESOLUTION:
        _uses.add(key.id)
    principal = Principal(
        merchant_id=key.merchant_id,
        role=key.role,
        actor=key.actor,
        api_key_id=key.id,
        idempotency_required=key.merchant.idempotency == Merchant.Idempotency.REQUIRED,
        requires_mandate=key.requires_mandate,
        requires_signature=key.requires_signature,
    )
    rows = public_keys_of(key).filter(revoked_at=None) if key.requires_signature else ()
    public_keys = {row.key_id: from_jwk(row.jwk) for row in rows}
    return cache_client(digest, principal, public_keys, fresh_until=fresh_until)


def _write_last_uses(key_ids: Sequence[int]) -> None:
    ApiKey.objects.filter(id__in=set(key_ids)).update(last_used_at=timezone.now())


_uses: WriteBuffer[int] = WriteBuffer("api-key-uses", _write_last_uses)


class ApiKeyScheme(OpenApiAuthenticationExtension):  # type: ignore[no-untyped-call]
    """The OpenAPI security scheme for API keys."""

    target_class = ApiKeyAuthentication
    name = "apiKey"

    def get_security_definition(self, auto_schema: object) -> dict[str, str]:
        return {
            "type": "http",
            "scheme": "bearer",
            "description": (
                "An API key. Each key belongs to one merchant and has one role: agent, merchant or"
                " operator. A key with a registered public key must also sign each request"
                " (RFC 9421)."
            ),
        }

"""Access tokens at the MCP endpoints. A token identifies a buyer's connection to an assistant."""

from __future__ import annotations

import time
from typing import Any

from django.conf import settings
from django.db.models import QuerySet
from django.http import HttpRequest
from django.utils import timezone

from orders.api import authentication, rate_limits
from orders.api.oauth.resources import metadata_url
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.core.access import Principal
from orders.core.spending.mandate_requirement import is_required
from orders.errors import Unauthenticated
from orders.models import ApiKey, Connection, Merchant, OAuthAccessToken
from orders.models.compiled import next_object, one_row
from orders.models.oauth import checksum

ACCESS_PREFIX, REFRESH_PREFIX = "svx_access_", "svx_refresh_"
# Requests with an API key never find a token in the cache that the two share.
CACHE_PREFIX = "oauth:"


def has_access_token(request: HttpRequest) -> bool:
    """Whether the bearer token looks like an OAuth access token. No API key does."""
    credentials: str = request.META.get("HTTP_AUTHORIZATION", "")
    return credentials.partition(" ")[2].lstrip().startswith(ACCESS_PREFIX)


def principal_of_token(request: HttpRequest, merchant_id: str | None) -> Principal:
    """Return the agent that the request's access token identifies at this merchant.

    Raises:
        Unauthenticated: send `challenge` with the response.
        RateLimited: for the agent's requests, or in place of `Unauthenticated`.
    """
    try:
        principal = _authenticate(request, merchant_id)
    except Unauthenticated as error:
        rate_limits.count_failure(request, error)
        raise
    rate_limits.count_request(request, principal)
    return principal


def challenge(request: HttpRequest, merchant_id: str | None) -> str:
    """Return `WWW-Authenticate` for a 401 of an MCP endpoint. It offers OAuth if that can work."""
    value = 'Bearer realm="sarvex"'
    if has_access_token(request):
        value += ', error="invalid_token", error_description="The access token is not valid."'
    if merchant_id and is_sign_in_enabled(merchant_id) and (url := metadata_url(request)):
        value += f', resource_metadata="{url}", scope="{settings.OAUTH_SCOPE}"'
    return value


def live_connections() -> QuerySet[Connection]:
    """Return the connections whose tokens may be used and refreshed."""
    connections = Connection.objects.filter(revoked_at=None, buyer__merchant__accepts_buyers=True)
    return connections.exclude(buyer__email="")


def _authenticate(request: HttpRequest, merchant_id: str | None) -> Principal:
    cache_key = CACHE_PREFIX + checksum(authentication.bearer_token(request))
    client = authentication.cached_client(cache_key, _look_up) or _look_up(cache_key)
    if client.principal.merchant_id != merchant_id:
        raise Unauthenticated("The access token was issued for another shop.")
    return client.principal


def _look_up(cache_key: str) -> authentication.Client:
    read_at, now = time.monotonic(), timezone.now()
    values = one_row(_token_query, checksum=cache_key.removeprefix(CACHE_PREFIX))
    if values is None or (expires := next(values)) <= now:
        authentication.evict_client(cache_key)
        raise Unauthenticated("The access token has expired or has been revoked.")
    connection, merchant = Connection(id=next(values)), next_object(Merchant, values)
    principal = Principal(
        merchant_id=merchant.id,
        role=ApiKey.Role.AGENT,
        actor=connection.actor,
        api_key_id=0,
        idempotency_required=merchant.idempotency == Merchant.Idempotency.REQUIRED,
        requires_mandate=is_required(merchant, connection.agent),
    )
    seconds = min(authentication.CACHE_TTL, (expires - now).total_seconds())
    return authentication.cache_client(cache_key, principal, {}, fresh_until=read_at + seconds)


def _token_query() -> QuerySet[Any, Any]:
    """Each buyer has a token, so this runs far more often than the lookup of an API key."""
    tokens = OAuthAccessToken.objects.filter(user__in=live_connections())
    tokens = tokens.filter(token_checksum=":checksum")  # noqa: S106 (a placeholder)
    merchant = [
        f"user__buyer__merchant__{field.attname}" for field in Merchant._meta.concrete_fields
    ]
    return tokens.values_list("expires", "user", *merchant)

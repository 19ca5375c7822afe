"""Authenticate MCP callers: API keys, buyers' connected assistants and guests."""

from __future__ import annotations

from django.http import HttpRequest

from orders.api.authentication import principal_of
from orders.api.mcp_server.jsonrpc import as_rpc_error
from orders.api.oauth.tokens import challenge, has_access_token, principal_of_token
from orders.api.protocols.guest_access import new_guest
from orders.api.protocols.platforms import require_enabled_platform
from orders.api.protocols.shops import find_shop, merchant_of_host
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.core.access import Principal
from orders.errors import Unauthenticated

# UCP's clients send their key in the second. A key in the wrong header must not make a guest.
CREDENTIALS = ("HTTP_AUTHORIZATION", "HTTP_X_API_KEY")


def authenticate(request: HttpRequest) -> Principal:
    """Return the caller. Each request without credentials is a new guest.

    Raises:
        RpcError: a 401 with its challenge.
        PlatformDisabled, and the other errors of `principal_of`.
    """
    try:
        principal = _principal(request)
    except Unauthenticated as error:
        rpc_error = as_rpc_error(error, request)
        rpc_error.headers["WWW-Authenticate"] = challenge(request, _merchant_id(request))
        raise rpc_error from error
    require_enabled_platform(principal)
    return principal


def _principal(request: HttpRequest) -> Principal:
    if has_access_token(request):
        return principal_of_token(request, _merchant_id(request))
    has_credentials = any(request.META.get(name) for name in CREDENTIALS)
    if not has_credentials and (shop := find_shop(_merchant_id(request))):
        if shop.accepts_guests:
            return new_guest(shop.id)
        if is_sign_in_enabled(shop.id):  # OAuth begins with this, so it does not count as a failure
            raise Unauthenticated("Sign in with OAuth, or send an API key as a bearer token.")
    principal = principal_of(request)
    if _merchant_in_path(request) not in (None, principal.merchant_id):
        raise Unauthenticated("The API key belongs to another merchant.")
    return principal


def _merchant_id(request: HttpRequest) -> str | None:
    return _merchant_in_path(request) or merchant_of_host(request)


def _merchant_in_path(request: HttpRequest) -> str | None:
    return request.resolver_match.kwargs.get("merchant_id") if request.resolver_match else None

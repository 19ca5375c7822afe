"""Authenticate a platform, load its profile and negotiate with it."""

from __future__ import annotations

import re
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from django.http import HttpRequest

from orders.api import rate_limits
from orders.api.authentication import principal_of
from orders.api.protocols import guest_limits, platforms
from orders.api.protocols.guest_access import new_guest
from orders.api.protocols.shops import (
    Shop,
    find_shop,
    merchant_of_host,
    merchant_of_public_url,
    shop_of,
)
from orders.api.signatures.errors import UnknownKey
from orders.api.signatures.verify import is_signed, jwk_resolver, verify_request
from orders.api.ucp.capabilities import Agreement, negotiate
from orders.api.ucp.errors import ProtocolError
from orders.api.ucp.platform_profiles import (
    KEY_LISTS,
    ProfileError,
    guest_profile,
    platform_profile,
)
from orders.base.actor_names import is_guest
from orders.core.access import Principal
from orders.errors import Unauthenticated
from orders.models import ApiKey
from orders.platforms.profiles import check_profile_url

SIGNED_HEADERS = ("content-type", "ucp-agent", "signature-agent")
# An RFC 8941 dictionary, but earlier versions of UCP also put the profile after a product name.
PROFILE = re.compile(r'(?:^|[\s,;])profile="([^"]*)"')
SEND_KEY = "Send your API key as `Authorization: Bearer <api key>` or in the X-API-Key header."
AS_GUEST = "Without one, use the catalogue and a cart, and send the buyer to its `continue_url`."


class UnknownPlatform(ProtocolError):
    def __init__(self) -> None:
        content = "The merchant has not registered a platform with this profile URL."
        super().__init__(403, "profile_not_trusted", content)


@dataclass(frozen=True, slots=True, kw_only=True)
class Caller:
    request: HttpRequest
    principal: Principal
    shop: Shop
    profile_url: str
    profile: dict[str, Any]
    agreement: Agreement
    guest: str = ""  # a guest's actor, even if its cart has since joined an account


def profile_url_of(request: HttpRequest) -> str:
    """Return the profile URL in the UCP-Agent header. Raises `ProtocolError`."""
    urls = set(PROFILE.findall(request.META.get("HTTP_UCP_AGENT", "")))
    if len(urls) != 1:
        content = 'Send one profile URL, as in UCP-Agent: profile="https://example.com/profile".'
        raise ProtocolError(400, "invalid_profile_url", content)
    return str(urls.pop())


def identify(request: HttpRequest, profile_url: str, *, serves_guests: bool = False) -> Caller:
    """Return the caller. Only a valid API key, a registered URL or a guest causes a profile fetch.

    Raises:
        ProtocolError, or a `ServiceError` that `protocol_error` translates.
    """
    try:
        check_profile_url(profile_url)
    except ValueError as error:
        raise ProtocolError(400, "invalid_profile_url", str(error)) from error
    has_api_key = request.META.get("HTTP_AUTHORIZATION") or request.META.get("HTTP_X_API_KEY")
    try:
        if has_api_key:
            principal, profile = _authenticate_key_holder(request, profile_url)
        elif serves_guests and (shop := _guests_shop(request, profile_url)):
            principal, profile = _admit_guest(request, profile_url, shop)
        else:
            principal, profile = _authenticate_platform(request, profile_url)
    except (Unauthenticated, UnknownPlatform) as error:
        rate_limits.count_failure(request, error)
        raise
    except ProfileError as error:
        raise ProtocolError(error.status, error.code, str(error)) from error
    guest = principal.actor if is_guest(principal.actor) else ""
    if not guest:
        rate_limits.count_request(request, principal)
    return Caller(
        request=request,
        principal=principal,
        shop=shop_of(principal.merchant_id),
        profile_url=profile_url,
        profile=profile,
        agreement=negotiate(profile),
        guest=guest,
    )


def _guests_shop(request: HttpRequest, profile_url: str) -> Shop | None:
    """Return the host's shop if it allows guests. A registered platform keeps its own rules."""
    shop = find_shop(merchant_of_host(request))
    if shop and shop.accepts_guests and not platforms.platform_with_profile(shop.id, profile_url):
        return shop
    return None


def _admit_guest(
    request: HttpRequest, profile_url: str, shop: Shop
) -> tuple[Principal, dict[str, Any]]:
    principal = new_guest(shop.id)
    guest_limits.count_request(request, principal)
    count = partial(guest_limits.count_profile_fetch, request, principal)
    with guest_limits.limited(request, principal):
        profile = guest_profile(profile_url, merchant_id=shop.id, before_fetch=count)
    if is_signed(request):  # it grants nothing, but a wrong credential never makes a guest
        _verify(request, profile)
    return principal, profile


def _authenticate_key_holder(
    request: HttpRequest, profile_url: str
) -> tuple[Principal, dict[str, Any]]:
    principal = _key_holder(request, profile_url)
    profile = platform_profile(profile_url, merchant_id=principal.merchant_id)
    if is_signed(request) and not principal.requires_signature:
        # The API key suffices, and a client starts to sign before its public key is registered.
        with suppress(UnknownKey):
            _verify(request, profile)
    return principal, profile


def _authenticate_platform(
    request: HttpRequest, profile_url: str
) -> tuple[Principal, dict[str, Any]]:
    principal, must_verify = _registered_platform(request, profile_url)
    profile = platform_profile(profile_url, merchant_id=principal.merchant_id)
    if must_verify:
        # The Host header chose the merchant, so the signed authority must choose the same one.
        host_only = merchant_of_public_url() != principal.merchant_id
        try:
            _verify(request, profile, host_only=host_only)
        except UnknownKey:  # the platform may have just rotated its keys
            profile = platform_profile(profile_url, merchant_id=principal.merchant_id, refresh=True)
            _verify(request, profile, host_only=host_only)
    return principal, profile


def _key_holder(request: HttpRequest, profile_url: str) -> Principal:
    """Return the API key's principal, if the profile is not another party's."""
    api_key = request.META.get("HTTP_X_API_KEY", "").strip()
    principal = principal_of(request, api_key=api_key, signed_headers=SIGNED_HEADERS)
    if principal.role == ApiKey.Role.OPERATOR:
        content = "This request requires an API key with the agent or merchant role."
        raise ProtocolError(403, "forbidden", content)
    platforms.require_enabled_platform(principal)
    own = platforms.platform_of(principal)
    if own and own.profile_url:
        is_own_profile = own.profile_url == profile_url
    else:
        is_own_profile = not platforms.platform_with_profile(principal.merchant_id, profile_url)
    if not is_own_profile:
        content = "The API key does not belong to the platform with this profile URL."
        raise ProtocolError(403, "profile_not_trusted", content)
    return principal


def _registered_platform(request: HttpRequest, profile_url: str) -> tuple[Principal, bool]:
    """Return the principal of a request without an API key, and whether it must be signed."""
    merchant_id = merchant_of_host(request)
    platform = platforms.platform_with_profile(merchant_id, profile_url) if merchant_id else None
    if platform is None and is_signed(request):
        raise UnknownPlatform
    if platform is None or not platform.accepts_signature:
        admits_guests = _guests_shop(request, profile_url)
        raise Unauthenticated(f"{SEND_KEY} {AS_GUEST}" if admits_guests else SEND_KEY)
    principal = platforms.principal_of_platform(platform)
    is_open = platform.accepts_anonymous and not principal.requires_signature
    return principal, is_signed(request) or not is_open


def _verify(request: HttpRequest, profile: dict[str, Any], *, host_only: bool = False) -> None:
    jwks = (jwk for name in KEY_LISTS for jwk in profile.get(name, ()))
    verify_request(request, jwk_resolver(jwks), signed_headers=SIGNED_HEADERS, host_only=host_only)

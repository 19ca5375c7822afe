"""Look up a merchant's platforms. A change applies within a few seconds."""

from __future__ import annotations

from dataclasses import dataclass

from orders.api.protocols.caches import ExpiringCache
from orders.core.access import Principal
from orders.core.spending.mandate_requirement import is_required
from orders.errors import ServiceError
from orders.models import ApiKey, Merchant, Platform


class PlatformDisabled(ServiceError):
    code = "forbidden"


@dataclass(frozen=True, slots=True, kw_only=True)
class _Platforms:
    by_actor: dict[str, Platform]
    by_profile_url: dict[str, Platform]


_platforms: ExpiringCache[str, _Platforms] = ExpiringCache()
_principals: ExpiringCache[tuple[str, str], Principal] = ExpiringCache()


def platform_of(principal: Principal) -> Platform | None:
    """Return the platform with the name of an agent's API key, enabled or not."""
    return _platforms.load(principal.merchant_id, _read_platforms).by_actor.get(principal.actor)


def platform_with_profile(merchant_id: str, profile_url: str) -> Platform | None:
    """Return the platform with exactly this profile URL, enabled or not."""
    return _platforms.load(merchant_id, _read_platforms).by_profile_url.get(profile_url)


def require_enabled_platform(principal: Principal) -> None:
    """Raise `PlatformDisabled` if the merchant has disabled the caller's platform."""
    platform = platform_of(principal)
    if platform and not platform.is_enabled:
        raise PlatformDisabled("The merchant has disabled this platform.")


def principal_of_platform(platform: Platform) -> Principal:
    """Return the principal of a platform that was authenticated without an API key.

    It has the actor and the requirements of the agent keys with the platform's name. Revoked keys
    count, so revoking a leaked key lifts nothing. The caller must enforce `requires_signature`.

    Raises:
        PlatformDisabled
    """
    principal = _principals.load(
        (platform.merchant_id, platform.name), lambda _: _read_principal(platform)
    )
    require_enabled_platform(principal)
    return principal


def _read_platforms(merchant_id: str) -> _Platforms:
    rows = list(Platform.objects.filter(merchant=merchant_id))
    return _Platforms(
        by_actor={row.actor: row for row in rows},
        by_profile_url={row.profile_url: row for row in rows if row.profile_url},
    )


def _read_principal(platform: Platform) -> Principal:
    merchant = Merchant.objects.get(id=platform.merchant_id)
    keys = merchant.api_keys.filter(role=ApiKey.Role.AGENT, name=platform.name)
    return Principal(
        merchant_id=merchant.id,
        role=ApiKey.Role.AGENT,
        actor=platform.actor,
        api_key_id=0,
        idempotency_required=merchant.idempotency == Merchant.Idempotency.REQUIRED,
        requires_mandate=is_required(merchant, platform.name),
        requires_signature=keys.filter(requires_signature=True).exists(),
    )

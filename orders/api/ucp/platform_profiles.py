"""Find the profile that a platform names: entered by an operator, stored earlier, or fetched."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from datetime import timedelta
from threading import Lock
from typing import Any, ClassVar
from weakref import WeakValueDictionary

import structlog
from django.db import connection
from django.utils import timezone

from orders.api.capacity import slow_request
from orders.api.protocols.caches import ExpiringCache
from orders.base import storable
from orders.errors import ServiceUnavailable
from orders.models import PlatformProfile
from orders.outbound import guarded_http
from orders.outbound.address_guard import AddressRejected
from orders.platforms.profiles import (
    MAX_STALENESS,
    check_profile_url,
    store_fetched_profile,
    stored_profile,
)

log = structlog.get_logger(__name__)

TIMEOUT = 4.0  # seconds
MAX_BYTES = 192 * 1024
MIN_AGE, DEFAULT_AGE, MAX_AGE = timedelta(minutes=1), timedelta(minutes=5), timedelta(hours=1)
# Before this version, capabilities were a list. Sarvex supports none of those versions.
FIRST_VERSION_WITH_REGISTRIES = "2026-01-23"
KEY_LISTS = ("keys", "signing_keys")

Key = tuple[str, str]  # merchant id and URL


class ProfileError(Exception):
    """`code` and `status` are UCP's. The message is for the platform."""

    code: ClassVar[str]
    status: ClassVar[int]


class InvalidProfileUrl(ProfileError):
    code, status = "invalid_profile_url", 400


class ProfileMalformed(ProfileError):
    code, status = "profile_malformed", 422


class ProfileUnreachable(ProfileError):
    code, status = "profile_unreachable", 424


_profiles: ExpiringCache[Key, PlatformProfile] = ExpiringCache(size=200)
_guest_profiles: ExpiringCache[Key, dict[str, Any]] = ExpiringCache(
    size=200, seconds=DEFAULT_AGE.total_seconds()
)
_failures: ExpiringCache[Key, tuple[type[ProfileError], str]] = ExpiringCache(seconds=15)
_fetch_locks: WeakValueDictionary[Key, Lock] = WeakValueDictionary()
_fetch_locks_guard = Lock()


def platform_profile(url: str, *, merchant_id: str, refresh: bool = False) -> dict[str, Any]:
    """Return the profile in the shape of `parse_profile`. The caller must not change it.

    Call this outside a transaction. Pass `refresh` when a signature names an unknown key: the
    profile is then fetched again if it is over a minute old. If a fetch fails, the stored profile
    is used for up to `MAX_STALENESS`.

    Raises:
        ProfileError
        ServiceUnavailable: there is no capacity for a fetch.
    """
    key = (merchant_id, url)
    profile = _profiles.get(key) or _read(key)
    if profile and not _is_due(profile, refresh=refresh):
        return _document(profile)
    expires_at = profile and profile.expires_at
    fallback = profile if expires_at and timezone.now() < expires_at + MAX_STALENESS else None
    try:
        return _document(_fetch_once(key, fallback=fallback, refresh=refresh))
    except ProfileError, ServiceUnavailable:
        if fallback is None:
            raise
        return _document(fallback)


def guest_profile(
    url: str, *, merchant_id: str, before_fetch: Callable[[], None]
) -> dict[str, Any]:
    """Like `platform_profile`, but store nothing, so that guests cannot evict others' profiles.

    `before_fetch` raises to prevent a fetch.
    """
    key = (merchant_id, url)
    if document := _guest_profiles.get(key):
        return document
    if (profile := _profiles.get(key) or _read(key)) and not _is_due(profile, refresh=False):
        return _document(profile)
    before_fetch()
    connection.close()
    with slow_request(merchant_id):
        document, _ = _download(url)
    _guest_profiles.put(key, document)
    return document


def parse_profile(raw: bytes) -> dict[str, Any]:
    """Return `ucp` and the key lists of a profile.

    `ucp.version` is a date, `ucp.capabilities` maps names to lists of objects, and `keys` and
    `signing_keys` are lists of objects if present. Nothing else is checked.

    Raises:
        ProfileMalformed
    """
    if len(raw) > MAX_BYTES:
        raise ProfileMalformed(f"The profile must not exceed {MAX_BYTES // 1024} KiB.")
    try:
        profile = storable.document(json.loads(raw))
    except (ValueError, RecursionError) as error:
        line = f" (line {error.lineno})" if isinstance(error, json.JSONDecodeError) else ""
        raise ProfileMalformed(f"The profile is not valid JSON{line}.") from error
    ucp = profile.get("ucp") if isinstance(profile, dict) else None
    if not isinstance(ucp, dict):
        raise ProfileMalformed("The profile must be a JSON object with a `ucp` object.")
    version = ucp.get("version")
    if not isinstance(version, str) or not re.fullmatch(r"\d{4}-\d\d-\d\d", version, re.ASCII):
        raise ProfileMalformed("The profile's `ucp.version` must be a date such as 2026-08-25.")
    capabilities = ucp.get("capabilities", {}) if version >= FIRST_VERSION_WITH_REGISTRIES else {}
    if not isinstance(capabilities, dict) or not all(map(_is_objects, capabilities.values())):
        raise ProfileMalformed(
            "The profile's `ucp.capabilities` must map names to lists of objects."
        )
    keys = {name: profile[name] for name in KEY_LISTS if profile.get(name) is not None}
    for name, jwks in keys.items():
        if not _is_objects(jwks):
            raise ProfileMalformed(f"The profile's `{name}` must be a list of JSON Web Keys.")
        if any("d" in jwk or "k" in jwk for jwk in jwks):
            raise ProfileMalformed(f"The profile's `{name}` must not contain a private key.")
    return {"ucp": ucp | {"capabilities": capabilities}, **keys}


def _is_objects(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(entry, dict) for entry in value)


def _document(profile: PlatformProfile) -> dict[str, Any]:
    document: dict[str, Any] = profile.document
    return document


def _read(key: Key) -> PlatformProfile | None:
    merchant_id, url = key
    try:
        check_profile_url(url)
    except ValueError as error:
        raise InvalidProfileUrl(str(error)) from error
    if profile := stored_profile(merchant_id, url):
        _profiles.put(key, profile)
    return profile


def _is_due(profile: PlatformProfile, *, refresh: bool) -> bool:
    if profile.expires_at is None:
        return False
    return timezone.now() >= (profile.stored_at + MIN_AGE if refresh else profile.expires_at)


def _fetch_once(key: Key, *, fallback: PlatformProfile | None, refresh: bool) -> PlatformProfile:
    """Let one thread fetch. The others use the stored profile, or wait if it is unusable."""
    _raise_recent_failure(key)
    with _fetch_locks_guard:
        lock = _fetch_locks.setdefault(key, Lock())
    if fallback and not refresh and lock.locked():
        return fallback
    assert not connection.in_atomic_block, "a fetch must not hold a transaction"
    connection.close()
    with slow_request(key[0]), lock:
        _raise_recent_failure(key)
        profile = _read(key)  # another thread or process may have fetched it meanwhile
        if profile and not _is_due(profile, refresh=refresh):
            return profile
        connection.close()
        try:
            profile = _fetch(*key)
        except ProfileError as error:
            log.warning("platform_profile_not_fetched", merchant=key[0], reason=str(error))
            _failures.put(key, (type(error), str(error)))
            raise
        _profiles.put(key, profile)
        return profile


def _raise_recent_failure(key: Key) -> None:
    if failure := _failures.get(key):
        error_type, message = failure
        raise error_type(message)


def _fetch(merchant_id: str, url: str) -> PlatformProfile:
    document, lifetime = _download(url)
    now = timezone.now()
    return store_fetched_profile(
        merchant_id=merchant_id, url=url, document=document, expires_at=now + lifetime, now=now
    )


def _download(url: str) -> tuple[dict[str, Any], timedelta]:
    try:
        response = guarded_http.request(
            "GET",
            url,
            headers={"Accept": "application/json", "User-Agent": "Sarvex"},
            body=None,
            timeout=TIMEOUT,
            max_bytes=2 * MAX_BYTES,  # headers, chunk sizes and read-ahead count too
            read=MAX_BYTES + 1,
        )
    except guarded_http.RequestFailed as error:
        is_blocked = isinstance(error.__cause__, AddressRejected)
        error_type = InvalidProfileUrl if is_blocked else ProfileUnreachable
        raise error_type(f"The profile could not be fetched. {error}") from error
    if response.status != 200:
        advice = " Redirects are not followed." if 300 <= response.status < 400 else ""
        raise ProfileUnreachable(f"The profile URL returned HTTP {response.status}.{advice}")
    return parse_profile(response.body), _lifetime(response.headers.get("Cache-Control", ""))


def _lifetime(cache_control: str) -> timedelta:
    if re.search(r"no-cache|no-store", cache_control, re.IGNORECASE):
        return MIN_AGE
    if max_age := re.search(r'max-age="?([0-9]{1,10})', cache_control, re.IGNORECASE):
        return min(max(timedelta(seconds=int(max_age[1])), MIN_AGE), MAX_AGE)
    return DEFAULT_AGE

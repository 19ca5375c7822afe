"""Store platforms' profiles, which are opaque documents here."""

from __future__ import annotations

import re
from datetime import datetime, timedelta
from ipaddress import ip_address
from typing import Any

from django.conf import settings
from django.db import transaction
from urllib3.util import parse_url

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.mails.security_notices import notify_managers
from orders.merchants.lookup import find_merchant
from orders.models import PlatformProfile
from orders.models.platforms import MAX_PROFILE_URL_LENGTH
from orders.outbound.address_guard import host_of

MAX_FETCHED_PROFILES = 100  # per merchant, besides those of its registered platforms
# How long past its expiry a profile is used while it cannot be fetched. It covers the time in
# which a platform may retry a completion.
MAX_STALENESS = timedelta(hours=48)


def check_profile_url(url: str) -> None:
    """Check a URL's form; a fetch also checks its address. Raises `ValueError`."""
    if len(url) > MAX_PROFILE_URL_LENGTH:
        raise ValueError(f"The profile URL must have at most {MAX_PROFILE_URL_LENGTH} characters.")
    try:
        parts = parse_url(url)
    except ValueError:
        raise ValueError("The profile URL is not a valid URL.") from None
    if not re.fullmatch(r"[!-~]+", url) or re.search(r'["\\#]', url) or parts.auth:
        raise ValueError(
            "The profile URL must be ASCII, without spaces, credentials or a fragment."
        )
    allows_http = settings.SARVEX_WEBHOOK_ALLOW_PRIVATE and _is_local(host_of(parts))
    if not parts.host or parts.scheme not in (("https", "http") if allows_http else ("https",)):
        raise ValueError("The profile URL must start with https://.")


def _is_local(host: str) -> bool:
    try:
        return not ip_address(host).is_global
    except ValueError:
        return "." not in host or host.endswith((".localhost", ".internal", ".local", ".test"))


def stored_profile(merchant_id: str, url: str) -> PlatformProfile | None:
    return PlatformProfile.objects.filter(merchant=merchant_id, url=url).first()


@transaction.atomic(durable=True)
def store_fetched_profile(
    *, merchant_id: str, url: str, document: dict[str, Any], expires_at: datetime, now: datetime
) -> PlatformProfile:
    """Store a fetched profile unless one was entered meanwhile, and evict the oldest ones."""
    merchant = find_merchant(merchant_id, lock=True)
    profile = stored_profile(merchant_id, url)
    if profile and profile.expires_at is None:
        return profile
    profile = _write(merchant_id, url, document, expires_at=expires_at, now=now)
    evictable = PlatformProfile.objects.filter(merchant=merchant, expires_at__isnull=False).exclude(
        url__in=merchant.platforms.values("profile_url")
    )
    oldest = evictable.order_by("-stored_at").values("id")[MAX_FETCHED_PROFILES:]
    PlatformProfile.objects.filter(id__in=oldest).delete()
    return profile


@transaction.atomic(durable=True)
def enter_profile(
    *, merchant_id: str, url: str, document: dict[str, Any], actor: str, now: datetime
) -> None:
    """Use this document for the URL instead of fetching it.

    Raises:
        NoSuchMerchant
        ValueError: the URL is invalid.
    """
    check_profile_url(url)
    find_merchant(merchant_id, lock=True)
    _write(merchant_id, url, document, expires_at=None, now=now)
    change = f"entered the profile and signing keys of the platform at {url}"
    notify_managers(merchant_id, change, actor=actor, now=now)
    facts = {"url": url}
    record(
        [
            change_entry(
                "set_platform_profile", actor=actor, now=now, facts=facts, merchant_id=merchant_id
            )
        ]
    )


@transaction.atomic(durable=True)
def remove_profile(*, merchant_id: str, url: str, actor: str, now: datetime) -> bool:
    """Delete an entered or fetched profile; return whether it existed. Raises `NoSuchMerchant`."""
    find_merchant(merchant_id, lock=True)
    deleted, _ = PlatformProfile.objects.filter(merchant=merchant_id, url=url).delete()
    if deleted:
        facts = {"url": url}
        record(
            [
                change_entry(
                    "remove_platform_profile",
                    actor=actor,
                    now=now,
                    facts=facts,
                    merchant_id=merchant_id,
                )
            ]
        )
    return bool(deleted)


def _write(
    merchant_id: str,
    url: str,
    document: dict[str, Any],
    *,
    expires_at: datetime | None,
    now: datetime,
) -> PlatformProfile:
    values = {"document": document, "stored_at": now, "expires_at": expires_at}
    profile, _ = PlatformProfile.objects.update_or_create(
        merchant_id=merchant_id, url=url, defaults=values
    )
    return profile

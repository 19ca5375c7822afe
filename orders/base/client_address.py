"""Determine a client's IP address behind trusted proxies."""

from __future__ import annotations

from ipaddress import IPv6Address, ip_address, ip_network

from django.conf import settings
from django.http import HttpRequest

SUBSCRIBER_PREFIX = 64  # prefix length of the smallest IPv6 allocation to a subscriber
SITE_PREFIX = 48  # prefix length of the largest usual allocation


def rate_limit_ip(request: HttpRequest) -> str | None:
    """Return the IP address under which a client's failures are counted.

    An IPv6 client controls its whole /64 network, so the network counts as one address.
    """
    return subscriber_network(get_client_ip(request))


def subscriber_network(address: str | None, bits: int = SUBSCRIBER_PREFIX) -> str | None:
    """Return an IPv6 address's network, or any other address unchanged."""
    if address is None or ":" not in address:
        return address
    return str(ip_network((address, bits), strict=False).network_address)


def get_client_ip(request: HttpRequest) -> str | None:
    """Return the client's IP address, or None if it is unknown.

    Each trusted proxy appends its peer to `X-Forwarded-For`, so the client is `SARVEX_PROXIES`
    entries from the right. The client can forge any entries before that.
    """
    address = request.META.get("REMOTE_ADDR", "")
    if settings.SARVEX_PROXIES:
        forwarded_for = request.META.get("HTTP_X_FORWARDED_FOR", "").split(",")
        if len(forwarded_for) >= settings.SARVEX_PROXIES:
            address = forwarded_for[-settings.SARVEX_PROXIES]
    return _normalize_ip(address)


def _normalize_ip(text: str) -> str | None:
    """Strip the port and zone, and unwrap an IPv4-mapped address. Return None if invalid."""
    text = text.strip()
    if text.startswith("["):
        text = text[1:].partition("]")[0]
    elif text.count(":") == 1:
        text = text.partition(":")[0]
    try:
        address = ip_address(text.partition("%")[0])
    except ValueError:
        return None
    mapped = address.ipv4_mapped if isinstance(address, IPv6Address) else None
    return str(mapped or address)

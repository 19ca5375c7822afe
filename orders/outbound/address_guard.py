"""Protect against server-side request forgery (SSRF) through user-supplied URLs.

A hostname is resolved once. All of its IP addresses must be public, and the connection uses one of
them directly, which defeats DNS rebinding. `SARVEX_WEBHOOK_ALLOW_PRIVATE` disables these checks for
development.
"""

from __future__ import annotations

import socket
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network

from django.conf import settings
from urllib3.exceptions import LocationParseError
from urllib3.util import Url, parse_url

PORTS = {443, 8443}
# Cloud-internal addresses that look public: Oracle's metadata service and Azure's host.
CLOUD = [ip_network("192.0.0.0/24"), ip_network("168.63.129.16/32")]
# The IPv6 global unicast range, and the NAT64 prefix (RFC 6052).
PUBLIC_IPV6, NAT64 = ip_network("2000::/3"), ip_network("64:ff9b::/96")


class AddressRejected(Exception):
    """The URL is not an allowed destination. The message is shown to the merchant."""


def checked_url(url: str) -> Url:
    """Parse and validate a URL without resolving its hostname.

    Raises:
        AddressRejected
    """
    try:
        parts = parse_url(url)
    except LocationParseError as error:
        raise AddressRejected("Must be a valid URL.") from error
    if not parts.host or parts.auth or parts.fragment or not url.isascii() or " " in url:
        raise AddressRejected("Must be a URL with a host, and without credentials or a fragment.")
    if settings.SARVEX_WEBHOOK_ALLOW_PRIVATE and parts.scheme in {"http", "https"}:
        return parts
    if parts.scheme != "https" or port_of(parts) not in PORTS:
        raise AddressRejected("Must start with https:// and use port 443 or 8443.")
    if host_of(parts) == "localhost" or host_of(parts).endswith(".localhost"):
        raise AddressRejected("Must not point to a private network.")
    with suppress(socket.gaierror):  # a hostname is resolved and checked on each request
        addresses_of(parts, flags=socket.AI_NUMERICHOST)
    return parts


def addresses_of(url: Url, *, flags: int = 0) -> list[str]:
    """Resolve the URL's host, and return its IP addresses.

    Raises:
        AddressRejected: an address is not public, or the hostname is invalid.
        socket.gaierror: the hostname does not resolve.
    """
    try:
        infos = socket.getaddrinfo(host_of(url), port_of(url), type=socket.SOCK_STREAM, flags=flags)
    except UnicodeError as error:  # part of the name is empty, or longer than 63 characters
        raise AddressRejected("The hostname is invalid.") from error
    addresses = list(dict.fromkeys(str(sockaddr[0]) for *_, sockaddr in infos))
    if not settings.SARVEX_WEBHOOK_ALLOW_PRIVATE and not all(map(is_public, addresses)):
        raise AddressRejected("Must not point to a private network.")
    return addresses


def is_public(text: str) -> bool:
    """Whether an IP address is publicly routable.

    If an IPv6 address embeds an IPv4 address, the embedded address is checked.
    """
    address = ip_address(text)
    if isinstance(address, IPv6Address):
        embedded = _embedded_ipv4(address)
        if embedded is None:
            return address in PUBLIC_IPV6 and address.is_global
        address = embedded
    return (
        address.is_global
        and not address.is_multicast
        and not any(address in network for network in CLOUD)
    )


def _embedded_ipv4(address: IPv6Address) -> IPv4Address | None:
    """Return the IPv4 address in a NAT64, IPv4-mapped, 6to4 or Teredo address."""
    if address in NAT64:
        return IPv4Address(int(address) & 0xFFFFFFFF)
    return address.ipv4_mapped or address.sixtofour or (address.teredo and address.teredo[1])


def host_of(url: Url) -> str:
    """Return the host without the brackets of an IPv6 address."""
    return (url.host or "").strip("[]").rstrip(".").lower()


def port_of(url: Url) -> int:
    if url.port is not None:
        return url.port
    return 443 if url.scheme == "https" else 80

"""Keep webhooks out of our own network: a merchant names the URL, and our server calls it.

A name is looked up once. Every address that it has must be public, and the connection is made to
one of those very addresses: a name that changes its mind between check and connection (DNS
rebinding) gains nothing. `SARVEX_WEBHOOK_ALLOW_PRIVATE` lifts all of this for development.
"""

from __future__ import annotations

import socket
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network

from django.conf import settings
from urllib3.exceptions import LocationParseError
from urllib3.util import Url, parse_url

PORTS = {443, 8443}
# Public by their numbers, and yet of the machine's own cloud: Oracle's metadata, Azure's host.
CLOUD = [ip_network("192.0.0.0/24"), ip_network("168.63.129.16/32")]
# Where IPv6 has its public addresses, and where a gateway turns them into IPv4 (RFC 6052).
PUBLIC_IPV6, NAT64 = ip_network("2000::/3"), ip_network("64:ff9b::/96")


class AddressRefused(Exception):
    """The URL leads where webhooks are not sent; the text says why, to its merchant."""


def checked_url(url: str) -> Url:
    """Return the parts of a URL that webhooks may be sent to, as far as that can be seen from it.

    Raises:
        AddressRefused
    """
    try:
        parts = parse_url(url)
    except LocationParseError as error:
        raise AddressRefused("Must be a valid URL.") from error
    if not parts.host or parts.auth or parts.fragment or not url.isascii() or " " in url:
        raise AddressRefused("Must be a URL with a host, and without credentials or a fragment.")
    if settings.SARVEX_WEBHOOK_ALLOW_PRIVATE and parts.scheme in {"http", "https"}:
        return parts
    if parts.scheme != "https" or port_of(parts) not in PORTS:
        raise AddressRefused("Must start with https:// and use port 443 or 8443.")
    if host_of(parts) == "localhost" or host_of(parts).endswith(".localhost"):
        raise AddressRefused("Must not point to a private network.")
    with suppress(socket.gaierror):  # a name, which is looked up whenever something is sent
        addresses_of(parts, flags=socket.AI_NUMERICHOST)
    return parts


def addresses_of(url: Url, *, flags: int = 0) -> list[str]:
    """Look up the URL's host, and return its addresses.

    Raises:
        AddressRefused: one of them is not public, or no name can be like this.
        socket.gaierror: it has none.
    """
    try:
        found = socket.getaddrinfo(host_of(url), port_of(url), type=socket.SOCK_STREAM, flags=flags)
    except UnicodeError as error:  # part of the name is empty, or longer than 63 characters
        raise AddressRefused("The hostname is invalid.") from error
    addresses = list(dict.fromkeys(str(place[0]) for *_, place in found))
    if not settings.SARVEX_WEBHOOK_ALLOW_PRIVATE and not all(map(is_public, addresses)):
        raise AddressRefused("Must not point to a private network.")
    return addresses


def is_public(text: str) -> bool:
    """Whether an address is one that anybody in the internet would reach.

    One that holds an IPv4 address is as public as that.
    """
    address = ip_address(text)
    if isinstance(address, IPv6Address):
        inner = _inner(address)
        if inner is None:
            return address in PUBLIC_IPV6 and address.is_global
        address = inner
    return (
        address.is_global
        and not address.is_multicast
        and not any(address in network for network in CLOUD)
    )


def _inner(address: IPv6Address) -> IPv4Address | None:
    """Return the IPv4 address to which a gateway, or the machine itself, would turn this one."""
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

"""The hosts that serve a merchant, and whether its UCP profile can be fetched there."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import urlsplit

import orjson
from django.conf import settings
from django.db import connection
from django.http.request import split_domain_port, validate_host

from orders.models import Merchant, MerchantHost
from orders.outbound import guarded_http
from orders.platforms.signing_keys import published_jwks

TIMEOUT, MAX_BYTES = 4.0, 256 * 1024


@dataclass(frozen=True, slots=True, kw_only=True)
class Host:
    name: str
    origin: str
    is_public_host: bool  # it is the installation's, so every path reaches Sarvex
    serves_profile: bool  # also False if the host has not been checked

    @property
    def is_allowed(self) -> bool:
        return is_allowed(self.name)

    @property
    def is_published(self) -> bool:
        return self.is_allowed and self.serves_profile

    @property
    def profile_url(self) -> str:
        return f"{self.origin}/.well-known/ucp"


def host_of_url(url: str) -> str:
    return split_domain_port(urlsplit(url).netloc)[0]


def is_allowed(host: str) -> bool:
    return validate_host(host, settings.ALLOWED_HOSTS)


def hosts_of(merchant: Merchant, *, public_url: str, request_host: str) -> list[Host]:
    """Return the merchant's hosts, including the public one if it is the default merchant.

    A host that has not been checked counts as serving if the current request arrived there.
    """
    public_host, current_host = host_of_url(public_url), split_domain_port(request_host)[0]
    checks = dict(merchant.hosts.order_by("id").values_list("host", "serves_profile"))
    is_default = merchant.id == settings.SARVEX_DEFAULT_MERCHANT
    if is_default and not MerchantHost.objects.filter(host=public_host).exists():
        checks[public_host] = True  # whichever allowed `Host` header the proxy sends
    return [
        Host(
            name=name,
            origin=public_url if name == public_host else f"https://{name}",
            is_public_host=name == public_host,
            serves_profile=name == current_host if check is None else check,
        )
        for name, check in checks.items()
    ]


def check_profile(merchant_id: str, host: Host) -> str:
    """Fetch the profile as a platform would, and store the result. Return any error message."""
    keys = published_jwks(merchant_id)
    connection.close()
    serves_profile: bool | None
    try:
        response = guarded_http.request(
            "GET",
            host.profile_url,
            headers={"Accept": "application/json", "User-Agent": "Sarvex"},
            body=None,
            timeout=TIMEOUT,
            max_bytes=MAX_BYTES,
        )
    except guarded_http.RequestFailed as error:
        # Not a proof: many networks do not let a server reach its own public address.
        problem, serves_profile = f"Sarvex could not fetch it. {error}", None
    else:
        problem = _problem(response, keys)
        serves_profile = not problem
    rows = MerchantHost.objects.filter(merchant=merchant_id, host=host.name)
    if serves_profile is None:
        rows = rows.filter(serves_profile=True)  # keep an earlier failure
    rows.update(serves_profile=serves_profile)
    return problem


def _problem(response: guarded_http.Response, keys: object) -> str:
    if response.status != 200:
        advice = " UCP does not allow a redirect." if 300 <= response.status < 400 else ""
        return f"It returned HTTP {response.status}.{advice}"
    try:
        if orjson.loads(response.body)["keys"] == keys:
            return ""
    except ValueError, LookupError, TypeError:
        return "The response is not your UCP profile."
    return "It returned a profile with other keys. The proxy must keep the Host header."

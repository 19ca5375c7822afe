"""Fetch clients' metadata documents, and adapt their metadata for the toolkit."""

from __future__ import annotations

import re
from math import ceil
from typing import Any
from unicodedata import normalize
from urllib.parse import unquote, urlsplit

from django.conf import settings
from django.db import connection
from django.http import HttpRequest
from oauth2_provider import cimd

from orders.api import bodies
from orders.base.actor_names import INVISIBLE_CHARS
from orders.base.client_address import rate_limit_ip
from orders.buyers.oauth_tokens import evict_unused_clients
from orders.core.rate_counters import RATE_LIMITED, Limit, RateCounter
from orders.outbound import guarded_http

LOOPBACK_HOSTS = ("localhost", "127.0.0.1", "::1")
# Any other scheme opens a native app (RFC 8252). These run code, read files, or would send the
# code to another machine while the consent page says that it stays on the device.
NOT_AN_APP = re.compile(
    r".?|.*(script|https?|ftps?)|.*\+.*|(ms-|moz-|chrome|googlechrome|microsoft-edge|x-safari).*"
    r"|about|blob|content|data|file|filesystem|jar|mhtml|res|resource|search-ms|shell|view-source"
    r"|android-app|brave|edge|firefox|intent|opera|mailto|sms|tel|urn|tg|whatsapp"
    r"|afp|davs?|feed|git|gopher|ircs?|ldaps?|nfs|rtsp|smb|ssh|telnet|vnc|webcals?|wss?"
)
MAX_BYTES = 16 * 1024
MAX_NAME_LENGTH, MAX_REDIRECT_LENGTH, MAX_REDIRECTS = 60, 500, 20
TIMEOUT = 5.0  # Claude waits about ten seconds for the whole request

_new_clients = RateCounter("oauth_clients")


class InvalidMetadata(cimd.CIMDError):  # type: ignore[misc]
    """The message is for the client's developer."""

    code = "invalid_client_metadata"


class InvalidRedirect(InvalidMetadata):
    code = "invalid_redirect_uri"


def count_new_client(request: HttpRequest) -> int:
    """Count a registration or a fetch. Return 0, or else the seconds until one is allowed."""
    if not settings.SARVEX_OAUTH_CLIENT_LIMIT:
        return 0
    limit = Limit(settings.SARVEX_OAUTH_CLIENT_LIMIT, 60)
    wait = ceil(_new_clients.take(rate_limit_ip(request) or "unknown", limit))
    if wait:
        RATE_LIMITED.labels(_new_clients.name).inc()
    return wait


def is_allowed_redirect(uri: object) -> bool:
    """Whether codes may be sent there: over HTTPS, or to the buyer's own device."""
    if not isinstance(uri, str) or len(uri) > MAX_REDIRECT_LENGTH:
        return False
    if not (uri.isascii() and uri.isprintable()) or any(char in uri for char in " \\#"):
        return False
    try:
        url = urlsplit(uri)
        host, _ = url.hostname or "", url.port
    except ValueError:
        return False
    if not NOT_AN_APP.fullmatch(url.scheme):
        # Browsers register schemes that open another URL, such as `name:https://example.com`.
        is_plain = "@" not in url.netloc and ":" not in unquote(url.path + url.query)
        return is_plain and len(url.scheme) <= 100 and bool(host or url.path.startswith("/"))
    is_private = url.scheme == "https" or (url.scheme == "http" and host in LOOPBACK_HOSTS)
    return is_private and 0 < len(host) <= 253 and "@" not in url.netloc


def receiver_of(uri: str) -> str:
    """Return a redirect's host, or an app's scheme as `cursor://`: an app can claim any host."""
    url = urlsplit(uri)
    return (url.hostname or "") if url.scheme in ("http", "https") else f"{url.scheme}://"


def is_on_device(receiver: str) -> bool:
    return receiver in LOOPBACK_HOSTS or receiver.endswith("://")


def read_metadata(raw: bytes) -> dict[str, Any]:
    """Return the parts of a client's metadata that Sarvex supports. Raises `InvalidMetadata`."""
    if len(raw) > MAX_BYTES:
        raise InvalidMetadata(f"The metadata must not exceed {MAX_BYTES} bytes.")
    try:
        document = bodies.parse(raw)
    except bodies.MalformedJson as error:
        raise InvalidMetadata("The metadata must be valid JSON.") from error
    if not isinstance(document, dict):
        raise InvalidMetadata("The metadata must be a JSON object.")
    # Claude lists a further grant type, and the toolkit takes only one.
    if "authorization_code" not in _list(document.get("grant_types") or ["authorization_code"]):
        raise InvalidMetadata("grant_types must include authorization_code.")
    redirect_uris = list(filter(is_allowed_redirect, _list(document.get("redirect_uris"))))
    if not 0 < len(redirect_uris) <= MAX_REDIRECTS:
        raise InvalidRedirect(
            f"redirect_uris must list 1 to {MAX_REDIRECTS} URLs that use https, http with a"
            " loopback address, or a native app's own scheme."
        )
    metadata = {
        "client_id": document.get("client_id"),
        "client_name": _one_line(document.get("client_name")) or "Unnamed assistant",
        "redirect_uris": redirect_uris,
    }
    if method := document.get("token_endpoint_auth_method"):
        # ChatGPT prefers private_key_jwt, and falls back to `none` if the server lacks that.
        alternatives = _list(document.get("token_endpoint_auth_methods_supported"))
        falls_back = method == "private_key_jwt" and "none" in alternatives
        metadata["token_endpoint_auth_method"] = "none" if falls_back else method
    return metadata


def _list(value: object) -> list[Any]:
    return value if isinstance(value, list) else []


def _one_line(name: object) -> str:
    text = INVISIBLE_CHARS.sub("", normalize("NFKC", name)) if isinstance(name, str) else ""
    words = "".join(char if char.isprintable() else " " for char in text).split()
    return " ".join(words)[:MAX_NAME_LENGTH].strip()


class WithinRateLimit:
    """The permission that the toolkit checks before each fetch."""

    def has_permission(self, request: Any, client_id: str) -> bool:
        sender = HttpRequest()
        sender.META = request.headers  # of oauthlib's request
        return not count_new_client(sender)


class GuardedFetcher:
    """Fetches a client ID metadata document through the address guard."""

    def fetch(self, client_id: str) -> tuple[dict[str, Any], int]:
        """Return the metadata and the seconds to keep it. Raises `CIMDError`."""
        cimd._validate_client_id_url(client_id)  # noqa: SLF001
        connection.close()  # no database connection waits for a slow host
        try:
            response = guarded_http.request(
                "GET",
                client_id,
                headers={"Accept": "application/json", "User-Agent": "Sarvex"},
                body=None,
                timeout=TIMEOUT,
                max_bytes=4 * MAX_BYTES,  # headers and read-ahead count too
                read=MAX_BYTES + 1,
            )
        except guarded_http.RequestFailed as error:
            raise cimd.CIMDError(str(error)) from error
        if response.status != 200:
            raise cimd.CIMDError(f"The client ID returned HTTP {response.status}.")
        metadata = read_metadata(response.body)
        evict_unused_clients()
        return metadata, cimd._effective_max_age(response.headers.get("Cache-Control"))  # noqa: SLF001

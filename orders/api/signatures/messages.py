"""A request in the form that `http-message-signatures` signs and verifies."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from urllib.parse import quote

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from django.conf import settings
from django.core.exceptions import DisallowedHost
from django.http import HttpRequest
from http_message_signatures import (
    HTTPSignatureAlgorithm,
    HTTPSignatureComponentResolver,
    algorithms,
)

from orders.api.signatures.errors import SignatureInvalid
from orders.base.public_keys import PublicKey

# The characters left unescaped by RFC 3986, browsers, JavaScript's `encodeURIComponent` and
# Python's `quote`.
UNESCAPED = ("!$&'()*+,;=:@", "!$&'()*+,;=:@[]|^", "!'()*", "")


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """`url` is the scheme and authority. `path` and `query` are as sent. Header names are lower
    case."""

    method: str
    url: str
    path: str
    query: str
    headers: dict[str, str]


class ComponentResolver(HTTPSignatureComponentResolver):
    """Takes the path and query as sent: the library's URL parser rejects `?ids[]=1`."""

    def __init__(self, message: Message) -> None:
        super().__init__(message)  # type: ignore[no-untyped-call]
        self.url_parts = replace(self.url_parts, path=message.path, query=message.query or None)


def algorithm_of(key: PublicKey) -> type[HTTPSignatureAlgorithm]:
    return algorithms.ED25519 if isinstance(key, Ed25519PublicKey) else algorithms.ECDSA_P256_SHA256


def messages_of(request: HttpRequest, *, host_only: bool = False) -> list[Message]:
    """Return the messages that the client may have signed, the most likely first.

    A proxy may replace the authority, and the web server decodes the path. All the messages name
    the same resource of this installation. `host_only` leaves out those for SARVEX_URL.

    Raises:
        SignatureInvalid: the request is not for a host name of this installation.
    """
    headers = {name.lower(): value for name, value in request.headers.items()}
    paths = list(_encoded_paths(request))
    targets = dict.fromkeys(
        (origin, prefix + path) for origin, prefix in _bases(request, host_only) for path in paths
    )
    method, query = request.method or "", request.META.get("QUERY_STRING", "")
    return [
        Message(method=method, url=origin, path=path, query=query, headers=headers)
        for origin, path in targets
    ]


def _bases(request: HttpRequest, host_only: bool) -> Iterator[tuple[str, str]]:
    """Yield origins with their path prefixes."""
    public_url = "" if host_only else settings.SARVEX_URL
    # An unchecked Host header would admit a request that was signed for another server.
    try:
        yield f"{request.scheme}://{request.get_host()}", ""
    except DisallowedHost:
        if not public_url:
            raise SignatureInvalid(
                "The @authority is not a host name of this server. Ask the operator to set"
                " SARVEX_URL or ALLOWED_HOSTS.",
                components=["@authority"],
            ) from None
    if public_url:
        scheme, _, location = public_url.rstrip("/").partition("://")
        authority, slash, prefix = location.partition("/")
        yield f"{scheme}://{authority}", slash + prefix


def _encoded_paths(request: HttpRequest) -> Iterator[str]:
    path = request.path  # unlike `path_info`, it keeps a trailing slash
    for unescaped in UNESCAPED:
        yield quote(path, safe=f"/{unescaped}")
    # The last parameter, such as an idempotency key, may contain escaped slashes.
    parameters = getattr(request.resolver_match, "captured_kwargs", {})
    last = str(next(reversed(parameters.values()), ""))
    if last and (start := path.rfind(f"/{last}") + 1):
        for unescaped in UNESCAPED:
            yield quote(path[:start]) + quote(path[start:], safe=unescaped)

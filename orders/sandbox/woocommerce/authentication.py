"""API keys: one-legged OAuth 1.0a, and Basic authentication over HTTPS only."""

from __future__ import annotations

import base64
import hmac
import re
from urllib.parse import quote, unquote, unquote_plus

from ..messages import Request
from .shop import Record, Shop
from .wire import ApiError

WINDOW = 15 * 60  # seconds by which a timestamp may differ from the shop's clock
REQUIRED = (
    "oauth_consumer_key",
    "oauth_timestamp",
    "oauth_nonce",
    "oauth_signature",
    "oauth_signature_method",
)
DIGESTS = {"HMAC-SHA1": "sha1", "HMAC-SHA256": "sha256"}


def signature(method: str, url: str, params: Record, secret: str) -> str:
    """Sign a request as WooCommerce does. `params` is a result of `parse_query`.

    Unlike in RFC 5849, names are sorted before they are encoded, and arrays keep their order.
    """
    pairs = []
    for name, value in sorted(params.items()):
        if isinstance(value, dict):
            pairs += [f"{_encode(name)}%5B{key}%5D={_encode(item)}" for key, item in value.items()]
        elif name != "oauth_signature":
            pairs.append(f"{_encode(name)}={_encode(value)}")
    text = "&".join((method, _encode(url), _encode("&".join(pairs))))
    digest = DIGESTS[params["oauth_signature_method"]]
    return base64.b64encode(hmac.digest(f"{secret}&".encode(), text.encode(), digest)).decode()


def _encode(text: str) -> str:
    return quote(text, safe="")


def authenticate(shop: Shop, request: Request, query: Record, nonces: dict[str, int]) -> bool:
    """Return whether the request has the shop's key. `nonces` holds the recent ones, oldest first.

    Raises:
        ApiError: the credentials are wrong, or do not allow the request's method.
    """
    if not (_basic(shop, request, query) or _oauth(shop, request, query, nonces)):
        return False
    needed = "read" if request.method in ("GET", "HEAD") else "write"
    if needed not in shop.options["key_permissions"]:
        raise _failure(f"The API key provided does not have {needed} permissions.")
    return True


def _basic(shop: Shop, request: Request, query: Record) -> bool:
    in_query = (query.get("consumer_key"), query.get("consumer_secret"))
    key, secret = in_query if all(in_query) else request.basic_auth() or (None, None)
    if not shop.options["https"] or key != shop.consumer_key:
        return False
    if secret != shop.consumer_secret:
        raise _failure("Consumer secret is invalid.")
    return True


def _oauth(shop: Shop, request: Request, query: Record, nonces: dict[str, int]) -> bool:
    params = dict(query)
    if (header := request.headers.get("Authorization", "")).startswith("OAuth "):
        for name, value in re.findall(r'(oauth_\w+)="?([^",]*)', header):
            params[name] = unquote_plus(value)
    missing = [name for name in REQUIRED if not params.get(name) or type(params[name]) is not str]
    if len(missing) == len(REQUIRED):
        return False
    if missing:
        message = f"Missing OAuth parameter{'s' * (len(missing) > 1)} {', '.join(missing)}"
        raise ApiError(401, "woocommerce_rest_authentication_missing_parameter", message)
    if params["oauth_consumer_key"] != shop.consumer_key:
        raise _failure("Consumer key is invalid.")
    if params["oauth_signature_method"] not in DIGESTS:
        raise _failure("Invalid signature - signature method is invalid.")
    # The signature covers the shop's configured URL, not the request's Host header.
    url = shop.url + request.path.removeprefix(f"/{shop.account.name}")
    expected = signature(request.method, url, params, shop.consumer_secret)
    if unquote(params["oauth_signature"].replace(" ", "+")) != expected:
        raise _failure("Invalid signature - provided signature does not match.")
    _use_nonce(shop, params["oauth_nonce"], params["oauth_timestamp"], nonces)
    return True


def _use_nonce(shop: Shop, nonce: str, timestamp: str, nonces: dict[str, int]) -> None:
    if not timestamp.isdecimal() or abs(int(timestamp) - shop.now) > WINDOW:
        raise _failure("Invalid timestamp.")
    if nonce in nonces:
        raise _failure("Invalid nonce - nonce has already been used.")
    nonces[nonce] = int(timestamp)
    while nonces[oldest := next(iter(nonces))] < shop.now - WINDOW:
        del nonces[oldest]


def _failure(message: str) -> ApiError:
    return ApiError(401, "woocommerce_rest_authentication_error", message)

"""UCP's REST transport."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from hashlib import sha256
from typing import Any

import orjson
from django.http import HttpRequest, HttpResponse
from http_message_signatures import ContentDigest, HTTPMessageSignaturesException

from orders.api.bodies import read_body, read_raw
from orders.api.idempotent import required_key, to_http_response
from orders.api.protocols.shops import merchant_of_host, shop_of
from orders.api.signatures.verify import is_signed
from orders.api.ucp import cart_operations, catalogue, operations
from orders.api.ucp.callers import Caller, identify, profile_url_of
from orders.api.ucp.capabilities import LATEST, VERSIONS
from orders.api.ucp.errors import ProtocolError, protocol_error
from orders.api.ucp.profile import business_profile, plugin_profile

View = Callable[..., HttpResponse]

JSON = "application/json"


def _view(*methods: str) -> Callable[[View], View]:
    """Allow these methods, and report every error in UCP's format."""
    allowed = (*methods, "HEAD") if "GET" in methods else methods

    def decorate(view: View) -> View:
        @wraps(view)
        def serve(request: HttpRequest, **arguments: str) -> HttpResponse:
            if request.method not in allowed:
                content, headers = f"Use {' or '.join(methods)}.", {"Allow": ", ".join(allowed)}
                return _error_response(
                    ProtocolError(405, "method_not_allowed", content, headers=headers)
                )
            try:
                return view(request, **arguments)
            except Exception as error:  # noqa: BLE001 logged by `protocol_error`
                return _error_response(protocol_error(error, request))

        return serve

    return decorate


@_view("GET")
def profile(request: HttpRequest, version: str = LATEST, merchant_id: str = "") -> HttpResponse:
    if version not in VERSIONS:
        raise ProtocolError(404, "not_found", f"Supported versions: {', '.join(VERSIONS)}.")
    if merchant_id:
        document = plugin_profile(request, merchant_id, version)
    elif host_merchant_id := merchant_of_host(request):
        document = business_profile(request, shop_of(host_merchant_id), version)
    else:
        raise ProtocolError(404, "not_found", "No merchant is registered for this host name.")
    headers = {"Cache-Control": "public, max-age=300", "Access-Control-Allow-Origin": "*"}
    return HttpResponse(orjson.dumps(document), content_type=JSON, headers=headers)


@_view("POST")
def create(request: HttpRequest) -> HttpResponse:
    caller, key = _caller(request), required_key(request)
    body, content = _body(request)
    return to_http_response(operations.create(caller, body, key=key, content=content), key=key)


@_view("GET", "PUT")
def checkout(request: HttpRequest, checkout_id: str) -> HttpResponse:
    caller = _caller(request)
    if request.method != "PUT":
        return to_http_response(operations.get(caller, checkout_id), key="")
    key, (body, content) = required_key(request), _body(request)
    return to_http_response(
        operations.update(caller, checkout_id, body, key=key, content=content), key=key
    )


@_view("POST")
def complete(request: HttpRequest, checkout_id: str) -> HttpResponse:
    caller, key = _caller(request), required_key(request)
    body, content = _body(request)
    return to_http_response(
        operations.complete(caller, checkout_id, body, key=key, content=content), key=key
    )


@_view("POST")
def cancel(request: HttpRequest, checkout_id: str) -> HttpResponse:
    caller, key = _caller(request), required_key(request)
    return to_http_response(operations.cancel(caller, checkout_id, key=key), key=key)


@_view("GET")
def order(request: HttpRequest, order_id: str) -> HttpResponse:
    return to_http_response(operations.get_order(_caller(request), order_id), key="")


@_view("POST")
def create_cart(request: HttpRequest) -> HttpResponse:
    caller, key = _shopper(request), required_key(request)
    body, content = _body(request)
    return to_http_response(cart_operations.create(caller, body, key=key, content=content), key=key)


@_view("GET", "PUT")
def cart(request: HttpRequest, cart_id: str) -> HttpResponse:
    caller = _shopper(request)
    if request.method != "PUT":
        return to_http_response(cart_operations.get(caller, cart_id), key="")
    key, (body, content) = required_key(request), _body(request)
    return to_http_response(
        cart_operations.update(caller, cart_id, body, key=key, content=content), key=key
    )


@_view("POST")
def cancel_cart(request: HttpRequest, cart_id: str) -> HttpResponse:
    caller, key = _shopper(request), required_key(request)
    return to_http_response(cart_operations.cancel(caller, cart_id, key=key), key=key)


@_view("POST")
def search(request: HttpRequest) -> HttpResponse:
    return to_http_response(catalogue.search(_shopper(request), _body(request)[0]), key="")


@_view("POST")
def lookup(request: HttpRequest) -> HttpResponse:
    return to_http_response(catalogue.lookup(_shopper(request), _body(request)[0]), key="")


@_view("POST")
def product(request: HttpRequest) -> HttpResponse:
    return to_http_response(catalogue.get_product(_shopper(request), _body(request)[0]), key="")


def not_found(request: HttpRequest) -> HttpResponse:
    return _error_response(ProtocolError(404, "not_found", "UCP has no such endpoint here."))


def _caller(request: HttpRequest) -> Caller:
    return identify(request, profile_url_of(request))


def _shopper(request: HttpRequest) -> Caller:
    """Return the caller of a catalogue or cart operation, who may be a guest."""
    return identify(request, profile_url_of(request), serves_guests=True)


def _body(request: HttpRequest) -> tuple[Any, str]:
    """Return the JSON body and the digest of its bytes, which identifies a retry."""
    raw = read_raw(request)
    if (digest := request.META.get("HTTP_CONTENT_DIGEST")) and not is_signed(request):
        try:
            ContentDigest.verify(digest, raw)
        except HTTPMessageSignaturesException as error:
            raise ProtocolError(400, "digest_mismatch", f"{error}.") from error
    return read_body(request), sha256(raw).hexdigest()


def _error_response(error: ProtocolError) -> HttpResponse:
    response = HttpResponse(
        orjson.dumps(error.document()),
        status=error.status,
        content_type=JSON,
        headers={"Cache-Control": "no-store", **error.headers},
    )
    response.error_code = error.code  # type: ignore[attr-defined]
    return response

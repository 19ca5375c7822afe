"""A merchant's business profile, the document at /.well-known/ucp."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest

from orders.api.protocols.shops import Shop, merchant_of_host, shop_of, shop_url
from orders.api.public_url import public_url
from orders.api.ucp.capabilities import CAPABILITIES, LATEST, PARENTS, PREVIOUS
from orders.api.ucp.errors import ProtocolError
from orders.api.ucp.payments import payment_handlers
from orders.platforms.signing_keys import published_jwks
from orders.stores.plugin_keys import plugin_keys

PATH = "/.well-known/ucp"
# Each transport's path and its service description.
TRANSPORTS = {"rest": ("/ucp", "rest.openapi.json"), "mcp": ("/ucp/mcp", "mcp.openrpc.json")}


def business_profile(request: HttpRequest, shop: Shop, version: str) -> dict[str, Any]:
    base_url, specs = shop_url(request, shop), f"https://ucp.dev/{version}"
    services = [
        {
            "version": version,
            "transport": transport,
            "endpoint": base_url + path,
            "spec": f"{specs}/specification/overview",
            "schema": f"{specs}/services/shopping/{schema}",
        }
        for transport, (path, schema) in TRANSPORTS.items()
    ]
    ucp = {
        "version": version,
        "services": {"dev.ucp.shopping": services},
        "capabilities": {name: [_capability(name, version)] for name in CAPABILITIES},
        "payment_handlers": payment_handlers(shop),
    }
    if version == PREVIOUS:
        return {"ucp": ucp, "signing_keys": published_jwks(shop.id)}
    ucp["supported_versions"] = {PREVIOUS: f"{base_url}{PATH}/{PREVIOUS}"}
    return {"ucp": ucp, "keys": published_jwks(shop.id)}


def plugin_profile(request: HttpRequest, merchant_id: str, version: str) -> dict[str, Any]:
    """Return the profile that a store's plugin serves on its domain. Raises `ProtocolError`."""
    if not plugin_keys(merchant_id).exists():
        raise ProtocolError(404, "not_found", "No merchant publishes a profile here.")
    shop = shop_of(merchant_id)
    # Its endpoints would take a platform without an API key to another merchant.
    if not shop.hosts and merchant_of_host(request) not in (None, merchant_id):
        raise ProtocolError(404, "not_found", "The merchant needs a host of its own in Sarvex.")
    document = business_profile(request, shop, version)
    if version != PREVIOUS:
        url = f"{public_url(request)}/ucp/profiles/{merchant_id}/{PREVIOUS}"
        document["ucp"]["supported_versions"] = {PREVIOUS: url}
    return document


def business_profile_url(request: HttpRequest, shop: Shop) -> str:
    return shop_url(request, shop) + PATH


def _capability(name: str, version: str) -> dict[str, Any]:
    topic, parents = name.removeprefix("dev.ucp.shopping."), PARENTS.get(name)
    section = "shopping/" if version == LATEST and not parents else ""
    capability: dict[str, Any] = {
        "version": version,
        "spec": f"https://ucp.dev/{version}/specification/{section}{topic.replace('.', '/')}",
        "schema": f"https://ucp.dev/{version}/schemas/shopping/{topic.replace('.', '_')}.json",
    }
    if parents:
        # Platforms read a string here, so the cart is not named although it takes codes too.
        capability["extends"] = parents[0]
    return capability

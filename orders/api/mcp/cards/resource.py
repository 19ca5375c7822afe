"""The HTML document that draws every card. Hosts cache it, so it has no buyer's data."""

from __future__ import annotations

import re
from hashlib import sha256
from pathlib import Path
from typing import Any

from django.http import HttpRequest
from django.template.loader import render_to_string

from orders import currencies
from orders.api.buyer.branding import Branding
from orders.api.mcp.authentication import authenticate
from orders.api.mcp.cards.labels import BUYER_ERROR_MESSAGES, translated_labels
from orders.api.mcp.cards.picture_hosts import origins_of, picture_origins
from orders.api.mcp_server.servers import Resource
from orders.api.protocols import guest_limits
from orders.api.protocols.shops import Shop, shop_of, shop_url
from orders.api.public_url import optional_public_url

BROWSER = Path(__file__).with_name("browser")
STYLE = (BROWSER / "cards.css").read_text("utf-8")
# A card cannot load scripts, so these share one inline module.
SCRIPT = "\n".join(
    (BROWSER / f"{name}.js").read_text("utf-8")
    for name in ("host", "elements", "cart_changes", "products", "purchase", "main")
)
URI = f"ui://sarvex/cards-{sha256((STYLE + SCRIPT).encode()).hexdigest()[:8]}.html"

_SHOPPING = {"find_products", "create_checkout", "update_checkout", "get_checkout", "get_order"}
SHOWN_AS_CARD = frozenset({*_SHOPPING, "complete_checkout"})
# A card calls with the model's credentials, so none of these may move money.
CALLED_BY_CARDS = frozenset({*_SHOPPING, "cancel_checkout"})


def tool_meta(tool: str) -> dict[str, Any]:
    visibility = ["model", "app"] if tool in CALLED_BY_CARDS else ["model"]
    card = {"resourceUri": URI} if tool in SHOWN_AS_CARD else {}
    return {"ui": {**card, "visibility": visibility}}


def _read(request: HttpRequest) -> dict[str, Any]:
    principal = authenticate(request)
    shop = shop_of(principal.merchant_id)
    with guest_limits.limited(request, principal):
        origins = picture_origins(principal)
    config = {
        "shop": {"name": shop.name, "locale": shop.locale},
        "channel": f"{optional_public_url(request)}/{shop.id}",
        "handOvers": BUYER_ERROR_MESSAGES,
        "hasPictures": bool(origins),
        "words": translated_labels(),
        "digits": {code: [row.decimals, row.exponent] for code, row in currencies.TABLE.items()},
    }
    style = STYLE + Branding(shop.logo_url, shop.colour).style
    context = {"shop": shop, "config": config, "style": style, "script": SCRIPT}
    return {
        "text": render_to_string("cards/cards.html", context),
        "_meta": {
            "ui": {
                "csp": {"resourceDomains": origins, "connectDomains": []},
                "prefersBorder": False,
            },
            **_chatgpt_meta(request, shop, origins),
        },
    }


def _chatgpt_meta(request: HttpRequest, shop: Shop, pictures: list[str]) -> dict[str, Any]:
    """`ui.domain` stays unset, because each chat requires another format for it.

    ChatGPT adds the chat's URL to links to `redirect_domains`, so carriers are not among them.
    """
    if not (links := origins_of([optional_public_url(request)])):
        return {}
    return {
        "openai/widgetDomain": "/".join(shop_url(request, shop).split("/")[:3]),
        "openai/widgetCSP": {
            "connect_domains": [],
            "resource_domains": pictures,
            "redirect_domains": links,
        },
    }


CARDS = Resource(
    uri=URI,
    versions=re.compile(r"ui://sarvex/cards-[0-9a-f]{8}\.html"),
    name="cards",
    description="Shows products, a cart or an order to the buyer.",
    mime_type="text/html;profile=mcp-app",
    read=_read,
)

"""The parts of a session that come from the merchant's settings."""

from __future__ import annotations

from typing import Any

from orders.api.protocols.shops import Shop

# The handlers that can charge their provider's delegated payment tokens, in order of preference.
DELEGATED = ("stripe", "braintree")
TOKENIZED_CARD = {
    "name": "dev.acp.tokenized.card",
    "version": "2026-01-22",
    "spec": "https://acp.dev/handlers/tokenized.card",
    "requires_delegate_payment": True,
    "requires_pci_compliance": False,
    "config_schema": "https://acp.dev/schemas/handlers/tokenized.card/config.json",
    "instrument_schemas": ["https://acp.dev/schemas/handlers/tokenized.card/instrument.json"],
}
LINK_TYPES = {"terms": "terms_of_use", "privacy": "privacy_policy", "returns": "return_policy"}
CONFIG_FIELDS = ("merchant_id", "network_id", "environment")


def seller_of(shop: Shop) -> dict[str, Any]:
    """Return the settings that sessions show, as JSON that a checkout can keep."""
    configs = {
        name: {
            "merchant_id": psp.gateway_merchant_id or psp.account_id or psp.network_id,
            "network_id": psp.network_id,
            "environment": "production" if psp.is_live else "sandbox",
        }
        for name in DELEGATED
        if (psp := shop.handlers.get(name))
    }
    return {"links": dict(shop.links), "configs": configs}


def render_handlers(seller: dict[str, Any]) -> list[dict[str, Any]]:
    return [
        {
            "id": name,
            **TOKENIZED_CARD,
            "psp": name,
            "config": {"psp": name, **{key: config[key] for key in CONFIG_FIELDS if config[key]}},
        }
        for name in DELEGATED
        if (config := seller["configs"].get(name))
    ]


def render_links(seller: dict[str, Any]) -> list[dict[str, str]]:
    links = seller["links"]
    return [
        {"type": kind, "url": links[name]} for name, kind in LINK_TYPES.items() if name in links
    ]

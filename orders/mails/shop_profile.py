"""The logo, colour, contact and legal links of a shop, for buyers' emails and documents."""

from __future__ import annotations

from typing import Any

from django.db.models import OuterRef, QuerySet, Subquery
from django.db.models.functions import JSONObject

from orders.base.colours import text_on
from orders.base.legal_links import labelled_links
from orders.models import AgentSettings, Merchant

_FIELDS = ("logo_url", "colour", "links", "texts__contact", "sells_to_eu")


def merchants_with_profiles() -> QuerySet[Merchant]:
    """Return merchants for which `shop_profile` makes no query."""
    return Merchant.objects.annotate(stored_profile=profile_subquery("pk"))


def profile_subquery(merchant_field: str) -> Subquery:
    stored = AgentSettings.objects.filter(merchant=OuterRef(merchant_field))
    return Subquery(stored.values(profile=JSONObject(**{name: name for name in _FIELDS}))[:1])


def stored_profile(merchant: Merchant) -> dict[str, Any]:
    if "stored_profile" not in vars(merchant):
        merchant = merchants_with_profiles().get(id=merchant.id)
    return vars(merchant)["stored_profile"] or {}


def shop_profile(merchant: Merchant) -> dict[str, Any]:
    """Return the templates' `profile`, with its labels in the active language."""
    stored = stored_profile(merchant)
    colour = stored.get("colour", "")
    return {
        "logo_url": stored.get("logo_url", ""),
        "colour": colour,
        "text_colour": colour and text_on(colour),
        "contact": stored.get("texts__contact") or "",
        "links": labelled_links(stored.get("links", {})),
    }

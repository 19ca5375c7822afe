"""The facts about the merchant that a feed repeats in every row."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from orders.errors import Invalid
from orders.models import AgentSettings, Merchant
from orders.stores.catalogue.fields import clean, split_countries


@dataclass(frozen=True, slots=True, kw_only=True)
class Seller:
    """An empty value is unknown. `links` are the merchant's `terms`, `privacy` and `returns`."""

    name: str
    url: str
    support_email: str
    links: Mapping[str, str]
    store_country: str
    target_countries: list[str]
    offers_checkout: bool
    default_brand: str = ""


def seller_of(
    merchant: Merchant,
    *,
    seller_url: str = "",
    store_country: str = "",
    target_countries: str = "",
    checkout: bool = False,
    default_brand: str = "",
) -> Seller:
    """Combine the merchant's settings with the options of an export, as they were typed.

    Raises:
        Invalid: its `errors` field maps the names of the options to messages.
    """
    errors: dict[str, list[str]] = {}

    def checked(option: str, field: str, text: str) -> str:
        try:
            return str(clean(field, text, merchant.currency)) if text.strip() else ""
        except ValueError as error:
            errors[option] = [str(error)]
            return ""

    url = checked("seller_url", "url", seller_url)
    country = checked("store_country", "country", store_country)
    brand = checked("default_brand", "brand", default_brand)
    # OpenAI may read only the first, so their order is kept.
    codes = split_countries(target_countries)
    targets = [checked("target_countries", "country", code) for code in codes]
    if errors:
        detail = " ".join(f"{name}: {message}" for name, (message,) in errors.items())
        raise Invalid(detail, errors=errors)
    return Seller(
        name=merchant.name,
        url=url,
        support_email=merchant.support_email,
        links=AgentSettings.of(merchant.id).links,
        store_country=country,
        target_countries=list(dict.fromkeys(targets)) or _shipped_to(merchant, first=country),
        offers_checkout=checkout,
        default_brand=brand,
    )


def _shipped_to(merchant: Merchant, *, first: str) -> list[str]:
    """Return the countries of the catalogue's shipping options, unless one ships everywhere."""
    if merchant.store_id:
        return []
    options = merchant.shipping_options.filter(pickup=False)
    regions = list(options.values_list("countries", flat=True))
    codes = {code for region in regions for code in region} if all(regions) else set()
    return sorted(codes, key=lambda code: (code != first, code))

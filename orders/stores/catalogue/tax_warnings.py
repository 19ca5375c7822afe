"""Find the regions and products that a catalogue's tax rates do not cover."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from django.db.models import QuerySet

from idempotency.statements import fetch_all
from orders.base.geography.countries import countries
from orders.models import Merchant, Product, ShippingOption, TaxRate
from orders.stores.catalogue import regions
from orders.stores.catalogue.unrated import IS_UNRATED, UNRATED

RECENT_ORDERS = 200
MAX_CLASSES = 10

_TAXED = """
SELECT merchant_id, taxable, tax_class, requires_shipping FROM orders_product
WHERE merchant_id = %(merchant)s AND is_active AND taxable
"""
# Each step skips to the next key of `taxed_products`. DISTINCT would read every product.
_KINDS = f"""
WITH RECURSIVE kind AS (
    ({_TAXED} ORDER BY tax_class, requires_shipping LIMIT 1)
    UNION ALL SELECT following.* FROM kind, LATERAL (
        {_TAXED} AND (tax_class, requires_shipping) > (kind.tax_class, kind.requires_shipping)
        ORDER BY tax_class, requires_shipping LIMIT 1
    ) AS following
) SELECT tax_class, requires_shipping, {IS_UNRATED} FROM kind AS orders_product
"""  # noqa: S608 (constants)


def tax_warnings(merchant: Merchant) -> list[str]:
    """Return warnings for the merchant; none if the catalogue sells nothing taxable."""
    if merchant.store_id or not (kinds := fetch_all(_KINDS, {"merchant": merchant.id})):
        return []
    classes = sorted({name for name, _, is_unrated in kinds if not is_unrated})
    unrated = ", ".join(sorted({name for name, _, is_unrated in kinds if is_unrated})[:MAX_CLASSES])
    has_downloads = not all(requires_shipping for _, requires_shipping, _ in kinds)
    rates = list(merchant.tax_rates.order_by("country", "state"))
    options = list(merchant.shipping_options.order_by("name"))
    unsold = f"Products of these tax classes are not for sale until you add a rate: {unrated}."
    return [
        *([unsold] if unrated else []),
        *_country_warnings(merchant, options, rates, has_downloads=has_downloads),
        *_pickup_warnings(options, rates),
        *_class_warnings(classes, rates),
    ]


def rated_classes(merchant: Merchant) -> set[str]:
    """Return the tax classes that have a rate in any region. The standard class is empty."""
    return set(merchant.tax_rates.values_list("tax_class", flat=True))


def unrated_products(merchant: Merchant) -> QuerySet[Product]:
    return merchant.products.none() if merchant.store_id else merchant.products.filter(UNRATED)


def _country_warnings(
    merchant: Merchant, options: list[ShippingOption], rates: list[TaxRate], *, has_downloads: bool
) -> Iterator[str]:
    deliveries = [option.countries for option in options if not option.pickup]
    is_worldwide = not options or not all(deliveries)
    served = {country for option in options for country in option.countries}
    # Neither a download nor a pickup is limited to the countries that get deliveries.
    if is_worldwide or len(deliveries) < len(options) or has_downloads:
        recent = merchant.orders.order_by("-created_at", "-id")[:RECENT_ORDERS]
        rows = recent.values_list("shipping_address__country", "checkout__tax_amount")
        served.update(country for country, tax in rows if country and not tax)
    unrated = served - {rate.country for rate in rates}
    if untaxed := {country for country in unrated if not regions.tax_rates(country, "", rates)}:
        yield (
            f"You have no tax rate for {_names(untaxed)}. Buyers there pay no tax. Add a rate, or"
            " a rate of 0% if no tax is due."
        )
    if is_worldwide:
        yield (
            "You deliver to every country, and buyers in countries without a rate pay no tax. To"
            " limit deliveries, list the countries in your shipping options."
        )


def _pickup_warnings(options: Sequence[ShippingOption], rates: Sequence[TaxRate]) -> Iterator[str]:
    for option in options:
        if option.pickup_address and not regions.pickup_rates(option.pickup_address, rates):
            yield f"You have no tax rate for the address of “{option}”, so its buyers pay no tax."
        elif option.pickup and rates and not option.address:
            yield f"Add the address of “{option}”. Until then, buyers are not offered it."


def _class_warnings(classes: list[str], rates: Sequence[TaxRate]) -> Iterator[str]:
    by_region = {rate.region: regions.tax_rates(rate.country, rate.state, rates) for rate in rates}
    if unsold := [
        region for region, own in by_region.items() if "" not in own and set(classes) - own.keys()
    ]:
        yield f"Some products cannot be sold to {', '.join(unsold)} until you add a standard rate."
    missing = {
        name: [region for region, own in by_region.items() if "" in own and name not in own]
        for name in classes
    }
    for name in [name for name in classes if missing[name]][:MAX_CLASSES]:
        yield (
            f"The tax class “{name}” has no rate in {', '.join(missing[name])}, so its products"
            " get the standard rate there."
        )
    if mixed := [
        region
        for region, own in by_region.items()
        if len({rate.included_in_prices for rate in own.values()}) > 1
    ]:
        yield f"Prices include only some of the rates in {', '.join(mixed)}. The others are added."


def _names(codes: Iterable[str]) -> str:
    known = countries()
    return ", ".join(
        sorted(f"{known[code].name} ({code})" if code in known else code for code in codes)
    )

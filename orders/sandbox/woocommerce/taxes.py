"""Find an address's tax rates, and calculate exclusive and inclusive tax."""

from __future__ import annotations

from collections.abc import Iterable
from decimal import Decimal
from fnmatch import fnmatchcase

from .shop import PRECISION, Record, Shop, rounded, total_of

Taxes = dict[str, Decimal]  # by the rate's id
CLASSES = ("", "reduced-rate", "zero-rate")
LOCATION_FIELDS = ("country", "state", "postcode", "city")
PICKUP_METHODS = frozenset({"local_pickup", "pickup_location"})


def classes_of(shop: Shop) -> list[str]:
    return sorted({*CLASSES, *(rate["class"] for rate in shop.all("tax_rates"))})


def taxed_address(shop: Shop, customer: Record, methods: Iterable[str] = ()) -> Record:
    """Choose among the `billing` and `shipping` of an order or a cart, and the shop's address."""
    based_on = shop.options["tax_based_on"]
    if based_on == "base" or not PICKUP_METHODS.isdisjoint(methods):
        return shop.base_address
    candidates = (customer[based_on], customer["billing"], shop.base_address)
    return next(address for address in candidates if address["country"])


def find_rates(shop: Shop, address: Record, tax_class: str) -> list[Record]:
    """Return the most specific rate of each priority."""
    if not shop.options["calc_taxes"]:
        return []
    matching = [
        rate
        for rate in shop.all("tax_rates")
        if rate["class"] == tax_class
        and all(_covers(rate.get(field, ""), address.get(field, "")) for field in LOCATION_FIELDS)
    ]
    matching.sort(
        key=lambda rate: (rate["priority"], *(not rate.get(field) for field in LOCATION_FIELDS))
    )
    by_priority: dict[int, Record] = {}
    for rate in matching:
        by_priority.setdefault(rate["priority"], rate)
    return list(by_priority.values())


def _covers(patterns: str, value: str) -> bool:
    """A rate may list several places with semicolons, and a postcode may end in `*`."""
    return not patterns or any(
        fnmatchcase(value.upper(), pattern.strip().upper()) for pattern in patterns.split(";")
    )


def shipping_rates(shop: Shop, address: Record, item_classes: Iterable[str]) -> list[Record]:
    """Shipping takes the first tax class among the taxable items, and has no tax without one."""
    classes = sorted(item_classes)
    rates = find_rates(shop, address, classes[0]) if classes else []
    return [rate for rate in rates if rate["shipping"]]


def added_to(net: Decimal, rates: list[Record]) -> Taxes:
    taxes: Taxes = {}
    for rate in sorted(rates, key=lambda rate: rate["compound"]):
        base = net + total_of(taxes.values()) if rate["compound"] else net
        taxes[str(rate["id"])] = base * Decimal(rate["rate"]) / 100
    return {rate_id: rounded(tax, PRECISION) for rate_id, tax in taxes.items()}


def included_in(gross: Decimal, rates: list[Record]) -> Taxes:
    factor = 1 + total_of(rate["rate"] for rate in rates if not rate["compound"]) / 100
    for rate in rates:
        if rate["compound"]:
            factor *= 1 + Decimal(rate["rate"]) / 100
    return added_to(gross / factor, rates)


def net_price(shop: Shop, product: Record, amount: Decimal) -> Decimal:
    """Remove the tax of the shop's own address from a price that was entered with it."""
    if not shop.prices_include_tax or product["tax_status"] != "taxable":
        return amount
    rates = find_rates(shop, shop.base_address, product["tax_class"])
    return amount - total_of(included_in(amount, rates).values())

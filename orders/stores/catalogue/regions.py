"""Choose the tax rates and the shipping options for an address. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence

from orders.base.countries import state_code, states
from orders.models import ShippingOption, TaxRate


def state_of(address: Mapping[str, str], known: Collection[str]) -> str | None:
    """Return the code of the address's state, or None if it cannot be determined.

    `known` are the codes that the merchant uses, which the country's list of states may lack.
    A name could then mean one of those, so it counts only if it leads to a known code.
    """
    country, typed = address["country"], address.get("state", "")
    code = typed.upper().replace(".", "").strip().removeprefix(f"{country}-")
    if code in known:
        return code
    found = state_code(country, typed)
    if found in known or states(country).keys() >= set(known):
        return found
    return code if re.fullmatch("[A-Z0-9]{1,3}", code) else None


def named_states(
    country: str, rates: Sequence[TaxRate], options: Sequence[ShippingOption]
) -> set[str]:
    """Return the country's states that have a rate or an option of their own."""
    taxed = {rate.state for rate in rates if rate.country == country and rate.state}
    return taxed.union(*(option.states for option in options if country in option.countries))


def tax_rates(country: str, state: str, rates: Sequence[TaxRate]) -> dict[str, TaxRate]:
    """Return a region's rates by class. A state's standard rate replaces all of its country's."""
    national = {
        rate.tax_class: rate for rate in rates if rate.country == country and not rate.state
    }
    own = {rate.tax_class: rate for rate in rates if (rate.country, rate.state) == (country, state)}
    return own if "" in own else national | own


def shipping_options(
    country: str, state: str, options: Sequence[ShippingOption]
) -> list[ShippingOption]:
    """Return the options for a region. A state's delivery options replace its country's."""
    served = [
        option
        for option in options
        if (not option.countries or country in option.countries)
        and (not option.states or state in option.states)
    ]
    if any(option.states and not option.pickup for option in served):
        return [option for option in served if option.states or option.pickup]
    return served

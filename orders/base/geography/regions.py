"""Decide which country and state an address is in, from its state and postal code together."""

from __future__ import annotations

from difflib import SequenceMatcher
from functools import lru_cache
from typing import NamedTuple

from orders.base.cart_texts import cart_text, with_code
from orders.base.geography.communities import communities, community_code
from orders.base.geography.countries import NEEDS_STATE, fold, state_code, states
from orders.base.geography.postal_areas import home_states, served_states
from orders.base.geography.territories import territory_at

MIN_SIMILARITY = 0.5


class Region(NamedTuple):
    """`country` is a territory's own code, however it was written. `state` is empty if unknown.

    `conflict` is a message if the postal code belongs to another state. It does not quote the
    address, because an erasure leaves stored messages as they are.
    """

    country: str
    state: str
    conflict: str


@lru_cache(maxsize=512)
def find_region(country: str, text: str, postal_code: str) -> Region:
    """`text` is the state as the buyer wrote it. `postal_code` is valid or empty."""
    named, homes = _named_states(country, text), home_states(country, postal_code)
    conflict = ""
    if not homes:
        found = {code} if (code := state_code(country, text)) else named
    elif not named:
        found = _implied_states(country, text, postal_code)
    elif not (found := named.intersection(homes) or named & served_states(country, postal_code)):
        found = named
        conflict = cart_text(
            "state_conflict", named=_listed(country, named), others=_listed(country, set(homes))
        )
    state = min(found) if len(found) == 1 else ""
    return Region(territory_at(country, state or text, postal_code) or country, state, conflict)


def _named_states(country: str, text: str) -> set[str]:
    if community := community_code(country, text):
        return set(communities(country)[community])
    if country == "MX" and fold(text) == "mexico":  # the state, the capital or the country
        return set()
    return {code} if (code := state_code(country, text)) else set()


def _implied_states(country: str, text: str, postal_code: str) -> set[str]:
    served = served_states(country, postal_code)
    if country not in NEEDS_STATE or not text:
        return served
    # The state's code replaces the text here, so "Bayern" with 80331 must not become Colorado.
    name, names = fold(text), states(country)
    if not name.isascii():
        return served
    if len(name) <= 2 or any(state_code(other, text) for other in NEEDS_STATE):
        return set()
    scores = {code: SequenceMatcher(a=name, b=fold(names[code])).ratio() for code in names}
    best = max(MIN_SIMILARITY, *scores.values())  # "Alabma" also resembles Alaska
    return {state for state in served if scores[state] == best}


def _listed(country: str, codes: set[str]) -> str:
    names = states(country)
    labels = [
        names[code] if names[code].endswith(")") else f"{names[code]} ({code})"
        for code in sorted(codes)
    ]
    return with_code(" or ".join(labels), "alternatives", names=labels)

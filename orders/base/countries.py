"""Countries and their address rules, from `google-i18n-address`."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from string import capwords

from i18naddress import get_validation_rules, load_validation_data

# Sales tax and delivery depend on the state here, and every store knows it by the same code.
NEEDS_STATE = ("AU", "CA", "US")


@dataclass(frozen=True, slots=True, kw_only=True)
class Country:
    name: str
    needs_postal_code: bool
    # The code for each state's case-folded name and code. Empty unless a state is required.
    state_codes: dict[str, str]


@cache
def countries() -> dict[str, Country]:
    """Return the countries by ISO 3166-1 code, in the order of their names."""
    rules = load_validation_data("all")
    codes = [code for code in rules if code.isalpha() and code != "ZZ"]
    return {
        code: Country(
            name=capwords(rules[code]["name"]),
            needs_postal_code="Z" in rules[code].get("require", ""),
            state_codes=_state_codes(code) if code in NEEDS_STATE else {},
        )
        for code in sorted(codes, key=lambda code: rules[code]["name"])
    }


def _state_codes(country: str) -> dict[str, str]:
    choices = get_validation_rules({"country_code": country}).country_area_choices
    return {spelling.casefold(): code for code, name in choices for spelling in (code, name)}

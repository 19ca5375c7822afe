"""Countries and their address rules, from `google-i18n-address`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from string import capwords

from i18naddress import (
    InvalidAddressError,
    get_validation_rules,
    load_validation_data,
    normalize_address,
)

# ISO 3166-1. The API accepts any two letters, such as UK, which a provider may reject.
_COUNTRY_CODES = """
AD AE AF AG AI AL AM AO AQ AR AS AT AU AW AX AZ BA BB BD BE BF BG BH BI BJ BL BM BN BO BQ BR BS BT
BV BW BY BZ CA CC CD CF CG CH CI CK CL CM CN CO CR CU CV CW CX CY CZ DE DJ DK DM DO DZ EC EE EG EH
ER ES ET FI FJ FK FM FO FR GA GB GD GE GF GG GH GI GL GM GN GP GQ GR GS GT GU GW GY HK HM HN HR HT
HU ID IE IL IM IN IO IQ IR IS IT JE JM JO JP KE KG KH KI KM KN KP KR KW KY KZ LA LB LC LI LK LR LS
LT LU LV LY MA MC MD ME MF MG MH MK ML MM MN MO MP MQ MR MS MT MU MV MW MX MY MZ NA NC NE NF NG NI
NL NO NP NR NU NZ OM PA PE PF PG PH PK PL PM PN PR PS PT PW PY QA RE RO RS RU RW SA SB SC SD SE SG
SH SI SJ SK SL SM SN SO SR SS ST SV SX SY SZ TC TD TF TG TH TJ TK TL TM TN TO TR TT TV TW TZ UA UG
UM US UY UZ VA VC VE VG VI VN VU WF WS YE YT ZA ZM ZW
"""
COUNTRIES = frozenset(_COUNTRY_CODES.split())
# Sales tax and delivery depend on the state here, and every store knows it by the same code.
NEEDS_STATE = ("AU", "CA", "US")
LIBRARY_FIELDS = {
    "line1": "street_address",
    "city": "city",
    "state": "country_area",
    "postal_code": "postal_code",
    "country": "country_code",
}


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


def is_valid_address(address: Mapping[str, str]) -> bool:
    """Whether it has every field that its country requires, and its state and postal code agree."""
    try:
        normalize_address({name: address.get(key) or "" for key, name in LIBRARY_FIELDS.items()})
    except InvalidAddressError:
        return False
    return True


def _state_codes(country: str) -> dict[str, str]:
    choices = get_validation_rules({"country_code": country}).country_area_choices
    return {spelling.casefold(): code for code, name in choices for spelling in (code, name)}

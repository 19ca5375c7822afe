"""Places that have their own country code, and that buyers also address through another country."""

from __future__ import annotations

from dataclasses import dataclass

from orders.base.geography.countries import country_code


@dataclass(frozen=True, slots=True)
class Territory:
    """`parent` is the other country. `prefixes`, `state` and `served_by` are in its address system.

    The flags say whether the parent's shipping options and tax rates apply where a merchant has set
    none for the territory.
    """

    parent: str
    prefixes: tuple[str, ...]
    state: str = ""
    served_by: str = ""
    shares_postage: bool = False
    shares_tax: bool = False


def _us(*prefixes: str) -> Territory:
    return Territory("US", prefixes, shares_postage=True, shares_tax=True)


# The first matching prefix wins.
TERRITORIES = {
    "AS": _us("96799"),
    "PW": _us("96939", "96940"),
    "FM": _us("9694"),
    "GU": _us("9691", "9692", "9693"),
    "MH": _us("9696", "9697"),
    "MP": _us("9695"),
    "PR": _us("006", "007", "009"),
    "VI": _us("008"),
    "CC": Territory("AU", ("6799",), served_by="WA", shares_postage=True),
    "CX": Territory("AU", ("6798",), served_by="WA", shares_postage=True),
    "NF": Territory("AU", ("2899",), served_by="NSW", shares_postage=True),
    "LI": Territory("CH", ("948", "949"), shares_postage=True, shares_tax=True),
    "HK": Territory("CN", ("999077",), "91"),
    "MO": Territory("CN", ("999078",), "92"),
    "GL": Territory("DK", ("39",)),
    "AX": Territory("FI", ("22",), "01", shares_postage=True),
    "BL": Territory("FR", ("97133", "9709")),
    "MF": Territory("FR", ("97150", "9705", "9706", "9707")),
    "GP": Territory("FR", ("971",), "971"),
    "MQ": Territory("FR", ("972",), "972"),
    "GF": Territory("FR", ("973",), "973"),
    "RE": Territory("FR", ("974", "977", "978"), "974"),
    "PM": Territory("FR", ("975",)),
    "YT": Territory("FR", ("976",), "976"),
    "MC": Territory("FR", ("980",), shares_postage=True, shares_tax=True),
    "WF": Territory("FR", ("986",)),
    "PF": Territory("FR", ("987",)),
    "NC": Territory("FR", ("988",)),
    "GG": Territory("GB", ("GY",), shares_postage=True),
    "IM": Territory("GB", ("IM",), shares_postage=True, shares_tax=True),
    "JE": Territory("GB", ("JE",), shares_postage=True),
    "SM": Territory("IT", ("4789",), shares_postage=True),
    "SJ": Territory("NO", ("8099", "917"), "21", shares_postage=True),
}


def territory_states(country: str) -> dict[str, str]:
    """Return the territory for each code that stands for one among the country's states."""
    return {
        state: code
        for code, territory in TERRITORIES.items()
        if territory.parent == country
        for state in filter(None, (code, territory.state))
    }


def territory_at(country: str, state: str, postal_code: str) -> str | None:
    """Return the code of the territory that a normalised address in its parent country lies in."""
    # These countries list their territories as states. Elsewhere the postal code decides.
    by_state = state and (country in ("CN", "US") or not postal_code)
    for listed, code in territory_states(country).items():
        if by_state and (state.upper() == listed or (state[3:] and country_code(state) == code)):
            return code
        if not by_state and postal_code.startswith(TERRITORIES[code].prefixes):
            return code
    return None

"""Countries and their address rules, from `google-i18n-address`."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache, lru_cache

from i18naddress import InvalidAddressError, load_validation_data, normalize_address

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
UNKNOWN_COUNTRY = "Unknown or ambiguous country. Use its ISO 3166-1 alpha-2 code, such as US."
LIBRARY_FIELDS = {
    "line1": "street_address",
    "city": "city",
    "state": "country_area",
    "postal_code": "postal_code",
    "country": "country_code",
}
# The commonest codes and names, which need no other data loaded, and everyday ones that CLDR lacks.
_OTHER_NAMES = """
AE ARE,UAE,United Arab Emirates; AR ARG,Argentina; AT AUT,Austria; AU AUS,Australia; BE BEL,Belgium;
BR BRA,Brazil; CA CAN,Canada; CH CHE,Switzerland; CN CHN,China; CZ CZE,Czechia,Czech Republic;
DE DEU,Germany; DK DNK,Denmark; ES ESP,Spain; FI FIN,Finland; FR FRA,France;
GB GBR,UK,United Kingdom,Great Britain,England,Northern Ireland,Scotland,Wales; GR GRC,EL,Greece;
HK HKG,Hong Kong; IE IRL,Ireland,Republic of Ireland; IL ISR,Israel; IN IND,India; IT ITA,Italy;
JP JPN,Japan; KR KOR,South Korea,Republic of Korea; LU LUX,Luxembourg; MO Macau; MX MEX,Mexico;
NL NLD,Netherlands,The Netherlands,Holland; NO NOR,Norway; NZ NZL,New Zealand; PL POL,Poland;
PT PRT,Portugal; RU Russia; SE SWE,Sweden; SG SGP,Singapore; TR Turkiye,Türkiye;
US USA,United States,United States of America; ZA ZAF,South Africa;
CD DR Congo,DRC,Democratic Republic of the Congo; CG Republic of the Congo; CI Ivory Coast;
CZ Česká republika,Tschechische Republik,République tchèque,República Checa; GF Guyane;
CN People's Republic of China; DE Bundesrepublik Deutschland; NL Holanda; PS Palestine;
GB Britain,Großbritannien,Grande-Bretagne,Gran Bretaña,Angleterre,Inglaterra,Inghilterra;
GB United Kingdom of Great Britain and Northern Ireland; VI USVI,United States Virgin Islands;
KR 한국; MD Republic of Moldova; SA KSA; SK Slovak Republic; TZ United Republic of Tanzania;
US США,EEUU,EUA,Estados Unidos de América,États-Unis d'Amérique,Vereinigte Staaten von Amerika
"""
COUNTRY_ALIASES = {
    alias.upper(): entry[:2]
    for entry in map(str.strip, _OTHER_NAMES.split(";"))
    for alias in entry[3:].split(",")
}
# CLDR gives each of these to one country in some language, but people use them for two.
_AMBIGUOUS_NAMES = ("congo", "kongo", "конго", "korea", "sanmartin", "stmartin", "virginislands")
# The data set's names are in capitals, and these are abbreviated or ambiguous.
_NAMES = {
    "AX": "Åland Islands",
    "BG": "Bulgaria",
    "CI": "Côte d'Ivoire",
    "CZ": "Czechia",
    "DO": "Dominican Republic",
    "GD": "Grenada",
    "GG": "Guernsey",
    "HU": "Hungary",
    "JE": "Jersey",
    "LA": "Laos",
    "MD": "Moldova",
    "MK": "North Macedonia",
    "NR": "Nauru",
    "PA": "Panama",
    "RS": "Serbia",
    "SG": "Singapore",
    "TZ": "Tanzania",
    "VN": "Vietnam",
}
# Common spellings that the data set lacks.
_OTHER_SPELLINGS = {
    "CA": {"Newfoundland": "NL", "NF": "NL", "NWT": "NT", "PEI": "PE", "PQ": "QC"},
    "IN": {"TS": "TG"},
    "IT": {"Florence": "FI", "Genoa": "GE", "Milan": "MI", "Naples": "NA", "Rome": "RM"}
    | {"Turin": "TO", "Venice": "VE"},
    "MX": {"CDMX": "CMX", "Mexico City": "CMX"},
    "US": {
        "Armed Forces Americas": "AA",
        "Armed Forces Europe": "AE",
        "Armed Forces Pacific": "AP",
        "Carolina del Norte": "NC",
        "Carolina del Sur": "SC",
        "Dakota del Norte": "ND",
        "Dakota del Sur": "SD",
        "US Virgin Islands": "VI",
        "Virginia Occidental": "WV",
        "Wash DC": "DC",
        "Washington DC": "DC",
    },
}
# Traditional abbreviations, other than a state's code with full stops.
_ABBREVIATIONS = {
    "CA": "AB Alta Alb; MB Man; NL Nfld Labrador; ON Ont; QC Que; SK Sask; YT Yuk YK",
    "US": """AK Alas; AL Ala; AR Ark; AZ Ariz; CA Cal Cali Calif; CO Col Colo; CT Conn; DE Del;
        FL Fla Flor; ID Ida; IL Ill; IN Ind; KS Kan Kans; KY Ken; MA Mass; MI Mich; MN Minn;
        MS Miss; MT Mont; NC NCar NCarolina; ND NDak NDakota; NE Neb Nebr; NM NMex; NV Nev;
        NY NYS; OK Okla; OR Ore Oreg; PA Penn Penna; SC SCar SCarolina; SD SDak SDakota; TN Tenn;
        TX Tex; VI USVI; WA Wash; WI Wis Wisc; WV WVa WVirginia; WY Wyo""",
}
# Words that people add to a state's name, or leave out of it.
_KIND_OF_STATE = re.compile(
    r"\b(co|county|district|governorate|oblast|prefecture|province|sheng|shi|state|territory)\b"
    r"( of\b)?",
    re.IGNORECASE,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Country:
    name: str
    needs_postal_code: bool
    # The remaining fields are in the data set's notation: A is the street, C the city, S the
    # state and Z the postal code.
    required: str = "AC"
    layout: str = ""
    latin_layout: str = ""
    postal_code_pattern: str = ""
    postal_code_examples: str = ""


@cache
def countries() -> dict[str, Country]:
    """Return the countries by ISO 3166-1 code, in the order of their names."""
    rules = load_validation_data("all")
    codes = [code for code in rules if code.isalpha() and code != "ZZ"]
    names = {code: _NAMES.get(code) or _title(rules[code]["name"]) for code in codes}
    return {
        code: Country(
            name=names[code],
            needs_postal_code="Z" in rules[code].get("require", ""),
            required=rules[code].get("require", "AC"),
            layout=rules[code].get("fmt", ""),
            latin_layout=rules[code].get("lfmt", rules[code].get("fmt", "")),
            postal_code_pattern=rules[code].get("zip", ""),
            postal_code_examples=rules[code].get("zipex", ""),
        )
        for code in sorted(codes, key=lambda code: fold(names[code]))
    }


@lru_cache(maxsize=512)
def country_code(text: str) -> str | None:
    """Return the code for "us", "USA" or "États-Unis"; None if it is unknown or ambiguous.

    Two unknown letters are kept.
    """
    name = re.sub(r"\. ?", "", text.strip().upper())
    if code := COUNTRY_ALIASES.get(name):
        return code
    if re.fullmatch("[A-Z]{2}", name):
        return name
    # Lists of countries have "United States (US)", "Netherlands (the)" and "Korea, South".
    if match := re.fullmatch(r"(.+) \(([A-Z]{2}|THE)\)", name):
        code = _named_country(match[1])
        if code and (match[2] == "THE" or country_code(match[2]) == code):
            return code
    last, _, first = name.partition(", ")
    return _named_country(name) or _named_country(first + last)


def is_valid_address(address: Mapping[str, str]) -> bool:
    """Whether it has every field that its country requires, and its state and postal code agree."""
    try:
        normalize_address({name: address.get(key) or "" for key, name in LIBRARY_FIELDS.items()})
    except InvalidAddressError:
        return False
    return True


def states(country: str) -> dict[str, str]:
    """Return the states' Latin names by code. Empty if the data set lists none, as for Germany."""
    return dict(_states(country)[0]) if country in countries() else {}


@lru_cache(maxsize=512)
def state_code(country: str, text: str) -> str | None:
    """Return the ISO 3166-2 suffix for "NY", "US-NY", "N.Y." or "new york"; None if unknown.

    Names may be local or Latin, with or without accents. A territory or military region that has
    no ISO code has its postal one.
    """
    if country not in countries():
        return None
    codes = _states(country)[1]
    text = text.strip().upper().removeprefix(f"{country}-")
    return codes.get(fold(text)) or codes.get(_short_name(text))


def fold(text: str) -> str:
    """Return only the letters and digits, in lower case and without accents."""
    letters = unicodedata.normalize("NFKD", text.replace("&", "and")).casefold()
    return "".join(filter(str.isalnum, letters)).replace("\N{LATIN SMALL LETTER DOTLESS I}", "i")


def _title(name: str) -> str:
    return re.sub(r" (And|Da|Of|The)\b", lambda word: word[0].lower(), name.title())


def _named_country(text: str) -> str | None:
    name = fold(text.removeprefix("THE "))
    return (_codes_by_name().get(name) or _from_cldr(name)) if name else None


@cache
def _codes_by_name() -> dict[str, str]:
    names = COUNTRY_ALIASES | {country.name: code for code, country in countries().items()}
    return {fold(name): code for name, code in names.items()}


def _from_cldr(name: str) -> str | None:
    from orders.base.geography.country_names import from_alpha_3  # loads Babel

    code = from_alpha_3(name.upper()) if re.fullmatch("[a-z]{3}", name) else None
    return code if code in countries() else _codes_by_local_name().get(name)


@cache
def _codes_by_local_name() -> dict[str, str | None]:
    """A name that means several countries has no code."""
    from orders.base.geography.country_names import local_names  # loads Babel

    codes: dict[str, str | None] = dict.fromkeys(_AMBIGUOUS_NAMES)
    for code, name in local_names():
        if code in countries() and codes.setdefault(fold(name), code) != code:
            codes[fold(name)] = None
    return codes


@cache
def _states(country: str) -> tuple[dict[str, str], dict[str, str]]:
    """Return the name for each code, and the code for each folded spelling."""
    rules = load_validation_data(country)
    names: dict[str, str] = {}
    spellings = dict(_OTHER_SPELLINGS.get(country, {}))
    for row in filter(None, _ABBREVIATIONS.get(country, "").split(";")):
        code, *abbreviations = row.split()
        spellings |= dict.fromkeys(abbreviations, code)
    languages = [key for key in rules if key.startswith(f"{country}--") and "/" not in key]
    for language in (country, *languages):
        for code, *known_as in _listed_states(rules[language]):
            names.setdefault(code, known_as[0])
            spellings |= dict.fromkeys(known_as, code)
    by_short_name: dict[str, set[str]] = {}
    for spelling, code in spellings.items():
        by_short_name.setdefault(_short_name(spelling), set()).add(code)
    codes = {name: min(found) for name, found in by_short_name.items() if name and len(found) == 1}
    codes |= {fold(spelling): code for spelling, code in spellings.items()}
    return names, codes | {fold(code): code for code in names}


def _listed_states(rules: Mapping[str, str]) -> Iterator[list[str]]:
    """Yield each state's code, followed by its names with the Latin one first."""
    columns = {name: value.split("~") for name, value in rules.items() if name.startswith("sub_")}
    for index, key in enumerate(columns.get("sub_keys", ())):
        row = {name: values[index] for name, values in columns.items() if index < len(values)}
        code = row.get("sub_isoids") or key
        if re.fullmatch("[A-Z0-9]{1,3}", code):
            yield [code, *filter(None, (row.get("sub_lnames"), row.get("sub_names"), key))]


def _short_name(name: str) -> str:
    return fold(_KIND_OF_STATE.sub("", name))

"""Normalise, validate and format postal addresses by their country's rules.

An address is a mapping with the API's field names, any of which may be absent or blank.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Mapping
from functools import lru_cache

from orders.base.geography.communities import community_code
from orders.base.geography.countries import (
    NEEDS_STATE,
    Country,
    countries,
    country_code,
    fold,
    state_code,
    states,
)
from orders.base.geography.regions import Region, find_region
from orders.base.geography.territories import TERRITORIES, territory_at
from orders.base.locales import active_formats
from orders.base.typed_text import plain_digits

RECIPIENT_FIELDS = ("name", "company")
PLACE_FIELDS = ("line1", "line2", "city", "state", "postal_code", "country")
POSTAL_FIELDS = (*RECIPIENT_FIELDS, *PLACE_FIELDS)
_DEFAULT_LAYOUT = "%N%n%O%n%A%n%C %Z"
_LAYOUT_FIELDS = {
    "N": "name",
    "O": "company",
    "A": "line1",
    "C": "city",
    "S": "state",
    "Z": "postal_code",
}


def normalized(address: Mapping[str, str]) -> dict[str, str]:
    """Return the address without blank fields, and with ISO codes for a known country and state.

    A valid postal code is written as its country writes it.
    """
    fields = _filled(address)
    if country := fields.get("country"):
        country = fields["country"] = country_code(country) or country
        if code := state_code(country, fields.get("state", "")):
            fields["state"] = code
        if postal_code := _postal_code(fields.get("postal_code", ""), country):
            fields["postal_code"] = postal_code
    return fields


def region_of(address: Mapping[str, str]) -> Region:
    """Return where the address is, for shipping and tax."""
    country = country_code(address.get("country") or "") or ""
    postal_code = _postal_code((address.get("postal_code") or "").strip(), country)
    return find_region(country, (address.get("state") or "").strip(), postal_code or "")


def state_conflict(address: Mapping[str, str]) -> dict[str, str]:
    """Return a form's error by field, if the postal code belongs to another state."""
    conflict = region_of(address).conflict
    return {"state": conflict.replace("`", "").replace("_", " ")} if conflict else {}


def store_address(address: Mapping[str, str]) -> dict[str, str]:
    """Return the normalised address, with a state's code only where every store uses that code.

    Elsewhere the buyer's spelling stays, since "Tokyo" belongs on a label and "13" does not.
    A missing code is added if the postal code serves only one state.
    """
    fields = normalized(address)
    code = region_of(fields).state if fields.get("country") in NEEDS_STATE else ""
    if code or "state" in fields:
        fields["state"] = code or address["state"].strip()
    return fields


def provider_address(address: Mapping[str, str]) -> dict[str, str]:
    """Return the address with a code for a state such as "Calif.", which a provider may reject."""
    country, state = address.get("country", ""), address.get("state", "")
    if country not in NEEDS_STATE or len(state) <= 2 or state in states(country).values():
        return dict(address)
    return {**address, "state": region_of(address).state or state}


def blank_fields(names: Iterable[str], *sources: Mapping[str, str]) -> list[str]:
    """Return the names for which no source, such as a buyer or an address, has a value."""
    return [name for name in names if not any(fields.get(name, "").strip() for fields in sources)]


def missing_fields(address: Mapping[str, str]) -> list[str]:
    """Return the fields that a parcel cannot be delivered without.

    Carriers find the province from the postal code, so most countries need none.
    """
    fields = normalized(address)
    country = countries().get(fields.get("country", ""))
    required = country.required if country else "A"
    needs = {
        "line1": True,
        # Where the region takes the city's place, as in Hong Kong, people enter it in either field.
        "city": "C" in required or ("S" in required and "state" not in fields),
        "state": fields.get("country") in NEEDS_STATE,
        "postal_code": "Z" in required,
        "country": True,
    }
    return [name for name, is_needed in needs.items() if is_needed and name not in fields]


def wrong_fields(address: Mapping[str, str]) -> list[str]:
    """Return the fields that delivery or tax depends on, and whose values do not exist."""
    fields = normalized(address)
    code, state, postal_code = (fields.get(name) for name in ("country", "state", "postal_code"))
    if code is None:
        return []
    if (country := countries().get(code)) is None:
        return ["country"]
    wrong = []
    if state and code in NEEDS_STATE and not region_of(fields).state:
        wrong.append("state")
    if postal_code and country.needs_postal_code and not _postal_code(postal_code, code):
        wrong.append("postal_code")
    return wrong


def address_lines(address: Mapping[str, str] | None) -> list[str]:
    """Return the postal fields in the country's layout, and its name in the active language."""
    fields = _filled({**(address or {}), "line2": line2_without_company(address or {})})
    code = fields.get("country", "")
    country = countries().get(country_code(code) or "")
    layout = _layout(country, fields)
    street = "\n".join(fields[name] for name in ("line1", "line2") if name in fields)
    values = {letter: fields.get(name, "") for letter, name in _LAYOUT_FIELDS.items()}
    values["A"] = street
    lines = [_fill(line, values) for line in layout.split("%n")]
    # A field that the layout has no place for is kept, unless it repeats the layout's own text.
    printed = {fold(word) for word in re.sub("%.", " ", layout).split()}
    for letter, value in values.items():
        if f"%{letter}" not in layout and fold(value) not in printed:
            lines.append(value)
    names = formats.territories if (formats := active_formats()) else {}
    lines.append(names.get(country_code(code) or "", country.name) if country else code)
    return [line for line in "\n".join(lines).split("\n") if line]


def line2_without_company(address: Mapping[str, str]) -> str:
    """An address from ACP repeats its company at the start of `line2`."""
    line2, company = address.get("line2") or "", address.get("company")
    return "" if line2 == company else line2.removeprefix(f"{company}, " if company else "")


def with_company(address: dict[str, str], current: Mapping[str, str] | None) -> dict[str, str]:
    """Keep the current company for a client that omits it, unless the building changes."""
    if not current or "company" in address or "company" not in current:
        return address
    old, new = (place_of({**fields, "line2": ""}) for fields in (current, address))
    return address | {"company": current["company"]} if old == new else address


def _filled(address: Mapping[str, str]) -> dict[str, str]:
    return {name: value.strip() for name, value in address.items() if value and value.strip()}


@lru_cache(maxsize=512)  # one purchase normalises its address about ten times
def _postal_code(text: str, country: str) -> str | None:
    """Correct case, separators and a prefix like "D-"; None if the country has no such format."""
    text = plain_digits(text)
    rules, compact = countries().get(country), fold(text).upper()
    if rules is None or not compact:
        return None
    if not (rules.needs_postal_code and rules.postal_code_pattern):
        return text
    pattern = re.compile(rules.postal_code_pattern)
    bare = re.sub(rf"^([A-Z]{{1,3}}(?=\d+$)|{country})", "", compact)
    spellings = (compact, bare, country + compact)
    # A pattern can allow a separator that nobody writes, as in the French "75 001".
    separators = sorted(("-", " ", ""), key=lambda mark: mark not in rules.postal_code_examples)
    candidates = (
        spelling[:index] + separator + spelling[index:]
        for spelling in spellings
        for separator in separators
        for index in range(1, len(spelling))
    )
    return next(filter(pattern.fullmatch, candidates), None)


def _layout(country: Country | None, fields: Mapping[str, str]) -> str:
    if country is None or not country.layout:
        return _DEFAULT_LAYOUT
    letters = filter(str.isalpha, fields.get("line1", "") + fields.get("city", ""))
    is_latin = all("LATIN" in unicodedata.name(letter, "") for letter in letters)
    layout = country.latin_layout if is_latin else country.layout
    if "%C" in layout or "%S" not in layout:
        return layout
    # The city is part of the street here, as in Japan.
    return layout.replace("%A", "%A, %C" if is_latin else "%C%A")


def _fill(line: str, values: Mapping[str, str]) -> str:
    """Fill one line of a layout, leaving out the separators of empty fields."""
    text = ""
    for index, (before, letter) in enumerate(re.findall("([^%]*)%(.)", line)):
        if value := values.get(letter):
            # A prefix such as "CH-" is obsolete, and buyers who use it have typed it already.
            is_label = index == 0 and not before.endswith("-") and not value.startswith(before)
            text += before + value if text or is_label else value
    return text


def place_of(address: Mapping[str, str] | None) -> dict[str, list[str]]:
    """Return a value that is equal for all spellings of an address, whoever the recipient is.

    Case, accents and punctuation are ignored, but words stay apart: 12-3 is not 123.
    """
    fields, region = normalized(address or {}), region_of(address or {})
    country, state = fields.get("country", ""), fields.get("state", "")
    # Any other text in the state reaches the label, where it can name another district or island.
    is_known = not state or country in NEEDS_STATE or community_code(country, state)
    if territory := TERRITORIES.get(region.country):
        fields["country"] = region.country
        named = territory_at(territory.parent, region.state or state, "")
        if named == region.country or state == territory.served_by:
            fields.pop("state", None)
    elif region.state and is_known:
        fields["state"] = region.state
    return address_words(fields)


def address_words(fields: Mapping[str, str]) -> dict[str, list[str]]:
    """Return the folded words of each postal field, except the recipient's."""
    return {
        name: [fold(word) for word in re.findall(r"\w+", plain_digits(fields[name]))]
        for name in PLACE_FIELDS
        if name in fields
    }

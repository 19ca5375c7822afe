"""Convert and validate addresses. Adyen rejects a payment whose address is incomplete."""

from __future__ import annotations

import re
from collections.abc import Mapping

from orders.base.geography.addresses import missing_fields
from orders.base.geography.countries import COUNTRIES, NEEDS_STATE, state_code

NOT_APPLICABLE = "N/A"  # as Adyen's own form sends it
MAX_LENGTHS = {
    "street": 3000,
    "houseNumberOrName": 3000,
    "city": 3000,
    "postalCode": 10,
    "country": 2,
}
HOUSE = r"(?P<house>[0-9]+[A-Za-z]?(?:[-/][0-9A-Za-z]+)?)"
STREET_FORMATS = (rf"{HOUSE},? (?P<street>.+)", rf"(?P<street>[^0-9]+?),? {HOUSE}")


def from_shipping(shipping: Mapping[str, str]) -> dict[str, str]:
    """Return a shipping address in Adyen's format, or {} if Adyen would reject it."""
    line1 = shipping.get("line1", "")
    match = next(filter(None, (re.fullmatch(form, line1) for form in STREET_FORMATS)), None)
    street, house = match.group("street", "house") if match else (line1, "")
    # Adyen requires these two even in countries that do without them.
    missing = missing_fields(shipping)
    city = "" if "city" in missing else shipping.get("state") or NOT_APPLICABLE
    postal_code = "" if "postal_code" in missing else NOT_APPLICABLE
    return validated(
        {
            "street": street,
            "houseNumberOrName": ", ".join(filter(None, (house, shipping.get("line2")))),
            "city": shipping.get("city") or city,
            "postalCode": shipping.get("postal_code") or postal_code,
            "stateOrProvince": shipping.get("state"),
            "country": shipping.get("country"),
        }
    )


def from_page(document: object) -> dict[str, str]:
    """Convert the untrusted billing address of the buyer's page."""
    if not isinstance(document, dict):
        return {}
    return from_shipping({name: _text(value)[:200] for name, value in document.items()})


def validated(document: object) -> dict[str, str]:
    """Return the known fields of an untrusted address, or {} if Adyen would reject it."""
    if not isinstance(document, dict):
        return {}
    address = {name: _text(document.get(name)) for name in MAX_LENGTHS}
    address["houseNumberOrName"] = address["houseNumberOrName"] or NOT_APPLICABLE
    country, state = address["country"], _text(document.get("stateOrProvince")).upper()
    if country == "US":
        zip_code = re.fullmatch(r"([0-9]{5})(?:[ -]?[0-9]{4})?", address["postalCode"])
        address["postalCode"] = zip_code[1] if zip_code else ""
    elif country == "BR":
        address["postalCode"] = address["postalCode"].replace("-", "")
    if country in NEEDS_STATE:
        state = state_code(country, state) or ""
    if country in ("US", "CA") and not state:
        return {}
    if re.fullmatch(r"[A-Z0-9]{1,3}", state):
        address["stateOrProvince"] = state
    is_complete = all(0 < len(address[name]) <= limit for name, limit in MAX_LENGTHS.items())
    return address if is_complete and country in COUNTRIES else {}


def _text(value: object) -> str:
    text = " ".join(value.split()) if isinstance(value, str) else ""
    return text if text.isprintable() else ""

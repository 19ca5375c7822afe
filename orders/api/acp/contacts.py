"""Translate buyers and addresses in both directions.

ACP has more fields than the native API, so a session repeats the request's own object for as long
as that object still matches the checkout.
"""

from __future__ import annotations

from typing import Any

from orders.base.geography.addresses import line2_without_company
from orders.base.geography.countries import country_code
from orders.base.typed_text import plain_contact

Fields = dict[str, Any]


def native_buyer(buyer: Fields) -> Fields:
    name = buyer.get("full_name") or _join(" ", buyer.get("first_name"), buyer.get("last_name"))
    return {"email": buyer["email"].strip(), **_filled(name=name, phone=buyer.get("phone_number"))}


def render_buyer(native: Fields, sent: Fields | None) -> Fields | None:
    """Return None without an email address, which ACP requires of a buyer."""
    if not native.get("email"):
        return None
    if sent and plain_contact(native_buyer(sent)).items() <= plain_contact(native).items():
        return sent | {"email": native["email"]}
    return _filled(
        email=native["email"], full_name=native.get("name"), phone_number=native.get("phone")
    )


def native_address(details: Fields) -> Fields | None:
    """Return the address in `fulfillment_details`.

    The company also starts the second line, where released programs and most providers read it.
    """
    if not (address := details.get("address")):
        return None
    return {
        "line1": address["line_one"].strip(),
        "country": country_code(address["country"]) or address["country"],
        **_filled(
            name=address["name"] or details.get("name"),
            company=address.get("company"),
            line2=_join(", ", address.get("company"), address.get("line_two")),
            city=address["city"],
            state=address["state"],
            postal_code=address["postal_code"],
            phone=details.get("phone_number"),
        ),
    }


def render_details(native: Fields | None, sent: Fields | None) -> Fields:
    """Return the `fulfillment_details` for a shipping address; empty if there are none."""
    if sent and plain_contact(native_address(sent) or {}) == plain_contact(native or {}):
        return sent
    if not native:
        return {}
    address = {
        "line_one": native["line1"],
        **_filled(company=native.get("company"), line_two=line2_without_company(native)),
        **{key: native.get(key, "") for key in ("name", "city", "state", "country", "postal_code")},
    }
    return _filled(name=native.get("name"), phone_number=native.get("phone")) | {"address": address}


def _filled(**fields: str | None) -> Fields:
    """Drop blank values: ACP requires a `state` even where a country has none."""
    return {name: value.strip() for name, value in fields.items() if value and value.strip()}


def _join(separator: str, *parts: str | None) -> str:
    return separator.join(part.strip() for part in parts if part and part.strip())

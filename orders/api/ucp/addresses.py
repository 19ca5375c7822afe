"""Translate between UCP's postal addresses and native ones."""

from __future__ import annotations

from collections.abc import Mapping

from orders.base.geography.countries import country_code

MAX_LENGTHS = {
    "id": 100,
    "first_name": 99,
    "last_name": 100,
    "street_address": 200,
    "extended_address": 200,
    "address_locality": 100,
    "address_region": 100,
    "postal_code": 20,
    "address_country": 100,
    "phone_number": 40,
}
NATIVE_NAMES = {
    "street_address": "line1",
    "extended_address": "line2",
    "address_locality": "city",
    "address_region": "state",
    "postal_code": "postal_code",
    "address_country": "country",
    "phone_number": "phone",
}


def native_address(destination: Mapping[str, str]) -> dict[str, str]:
    """Return the fields that a destination has. A country that is not recognised is left out."""
    address = {
        native: destination[ucp] for ucp, native in NATIVE_NAMES.items() if ucp in destination
    }
    if country := country_code(address.pop("country", "")):
        address["country"] = country
    if name := full_name(destination):
        address["name"] = name
    return address


def postal_address(address: Mapping[str, str]) -> dict[str, str]:
    fields = {ucp: address[native] for ucp, native in NATIVE_NAMES.items() if address.get(native)}
    return split_name(address.get("name", "")) | fields


def full_name(person: Mapping[str, str]) -> str:
    return f"{person.get('first_name', '')} {person.get('last_name', '')}".strip()


def split_name(name: str) -> dict[str, str]:
    first_name, _, last_name = name.strip().partition(" ")
    names = {"first_name": first_name, "last_name": last_name}
    return {field: value for field, value in names.items() if value}

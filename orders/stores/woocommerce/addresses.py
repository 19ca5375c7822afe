"""Convert buyers and addresses to and from WooCommerce's fields."""

from __future__ import annotations

from collections.abc import Mapping

from orders.base.geography.addresses import region_of
from orders.stores.records import ADDRESS_FIELDS
from orders.stores.woocommerce.values import plain_name

FIELDS = {
    "address_1": "line1",
    "address_2": "line2",
    "city": "city",
    "state": "state",
    "postcode": "postal_code",
    "country": "country",
}
MAX_LENGTHS = {"city": 100, "state": 100, "postal_code": 20, "phone": 40}
# WooCommerce lists these as countries, and not as states of the US.
US_TERRITORIES = ("AS", "FM", "GU", "MH", "MP", "PR", "PW", "VI")


def address_fields(address: Mapping[str, str]) -> dict[str, str]:
    """Include empty fields: a new cart starts with the store's own state and country."""
    if address.get("country") == "US" and (code := region_of(address).country) in US_TERRITORIES:
        address = {**address, "country": code, "state": ""}
    return {
        store_field: address.get(sarvex_field) or "" for store_field, sarvex_field in FIELDS.items()
    }


def stored_address(fields: Mapping[str, object]) -> dict[str, str]:
    return {
        sarvex_field: plain_name(fields[store_field], max_length=500)
        for store_field, sarvex_field in FIELDS.items()
        if sarvex_field in ADDRESS_FIELDS and store_field in fields
    }


def recipient_of(fields: Mapping[str, object]) -> dict[str, str]:
    """Return every address field of the API, within its length limit.

    An empty company is left out, so that the digests of earlier releases still match.
    """
    values = {name: fields.get(store_field) for store_field, name in FIELDS.items()}
    values["name"] = f"{fields.get('first_name') or ''} {fields.get('last_name') or ''}"
    values["phone"] = fields.get("phone")
    if company := fields.get("company"):
        values["company"] = company
    return {
        name: plain_name(values[name], max_length=MAX_LENGTHS.get(name, 200)) for name in values
    }


def contact_fields(*sources: Mapping[str, str]) -> dict[str, str]:
    """Return the first name, company and phone number that one of the sources has."""
    name, company, phone = (
        next((source[key] for source in sources if source.get(key)), "")
        for key in ("name", "company", "phone")
    )
    first, _, last = name.strip().rpartition(" ")
    names = {"first_name": first or last, "last_name": last if first else ""}
    return names | {"company": company, "phone": phone}

"""Tell the payment page's script which fields each country's addresses use."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import Any

from orders.api.buyer.payment.delivery import CONTACT_FIELDS, AddressForm
from orders.base.geography.countries import NEEDS_STATE, countries, states
from orders.base.geography.local_countries import local_countries
from orders.checkouts.delivery_countries import delivery_countries
from orders.models import CheckoutSession
from orders.stores.quotes import Message


def country_rules(codes: Collection[str] | None = None) -> dict[str, dict[str, Any]]:
    """Return each `Country` of `address_fields.js` by its code, in the order of their names."""
    return {
        code: {"name": name, **_rules(code)}
        for code, name in local_countries()
        if codes is None or code in codes
    }


def address_fields_context(
    checkout: CheckoutSession,
    posted: AddressForm | None,
    errors: Sequence[Message],
    *,
    asks_contact: bool,
) -> dict[str, Any]:
    """Return the delivery address's form, with the countries that the shop delivers to.

    With `asks_contact`, the name and phone stand beside the email, and are saved without it.
    """
    form, rules = posted or AddressForm.of(checkout), country_rules(delivery_countries(checkout))
    form.offer_countries([(code, country["name"]) for code, country in rules.items()])
    if not form.fields["line1"].required:  # only tax depends on the address
        for country in rules.values():
            country |= {"needsCity": False, "needsPostalCode": False}
    # A store can tax or ship by state in a country whose addresses name none.
    address = checkout.shipping_address or {}
    is_asked = any(re.search(r"\bstate\b", error.message) for error in errors)
    if (is_asked or address.get("state") or form.needs_state) and address.get("country") in rules:
        rules[address["country"]]["hasState"] = True
    beside_email = CONTACT_FIELDS if asks_contact else ("email",)
    for field in form.fields.values():
        field.widget.attrs["form"] = "address"
    form.fields["name"].widget.attrs["pattern"] = r".*\S.*"
    return {"address_form": form, "countries": rules, "beside_email": beside_email}


def _rules(code: str) -> dict[str, Any]:
    country = countries()[code]
    return {
        "needsCity": "C" in country.required or "S" in country.required,
        "hasPostalCode": country.needs_postal_code or bool(country.postal_code_pattern),
        "needsPostalCode": country.needs_postal_code,
        "hasState": "%S" in country.layout,
        "states": states(code) if code in NEEDS_STATE else {},
    }

"""The buyer's own changes to a store-priced checkout: email, address and delivery option."""

from __future__ import annotations

from typing import Any

from django import forms
from django.http import HttpRequest
from django.utils import timezone

from orders.api.buyer.open_purchases import OpenPurchase
from orders.api.capacity import slow_request
from orders.api.validation.cart_inputs import CheckoutUpdateInput
from orders.api.validation.inputs import validated
from orders.base.countries import countries
from orders.checkouts.store_checkout import update_checkout
from orders.models import CheckoutSession


def _text(label: str, autocomplete: str, length: int, *, required: bool = True) -> forms.CharField:
    widget = forms.TextInput({"autocomplete": f"shipping {autocomplete}"})
    return forms.CharField(label=label, max_length=length, required=required, widget=widget)


def _country_choices() -> list[tuple[str, str]]:
    return [("", "Choose"), *((code, country.name) for code, country in countries().items())]


class AddressForm(forms.Form):
    email = forms.EmailField(max_length=254, widget=forms.EmailInput({"autocomplete": "email"}))
    name = _text("Full name", "name", 200)
    country = forms.ChoiceField(
        choices=_country_choices, widget=forms.Select({"autocomplete": "shipping country"})
    )
    line1 = _text("Address", "address-line1", 200)
    line2 = _text("Flat or suite (optional)", "address-line2", 200, required=False)
    city = _text("City", "address-level2", 100)
    state = _text("State or region", "address-level1", 100, required=False)
    postal_code = _text("Postal code", "postal-code", 20, required=False)

    @classmethod
    def of(cls, checkout: CheckoutSession) -> AddressForm:
        return cls(initial=checkout.buyer | (checkout.shipping_address or {}))

    def clean(self) -> None:
        values = self.cleaned_data
        country = countries().get(values.get("country", ""))
        if country is None:
            return
        if country.needs_postal_code and not values.get("postal_code"):
            self.add_error("postal_code", "Enter your postal code.")
        if country.state_codes:
            spelling = values.get("state", "").replace(".", "").casefold()
            values["state"] = country.state_codes.get(spelling)
            if not values["state"]:
                self.add_error("state", "Enter the name or code of your state or province.")

    def changes(self, checkout: CheckoutSession) -> dict[str, Any]:
        """Return the update. It keeps the recipient's phone, for which the form has no field."""
        phone = (checkout.shipping_address or {}).get("phone")
        values = self.cleaned_data | {"phone": phone}
        address = {name: value for name, value in values.items() if value}
        buyer = {"name": address["name"]} | checkout.buyer | {"email": address.pop("email")}
        changes = {"buyer": buyer, "shipping_address": address}
        has_moved = checkout.shipping_address not in (None, address)
        return {**changes, "shipping_option": None} if has_moved else changes


def change_purchase(request: HttpRequest, purchase: OpenPurchase, changes: dict[str, Any]) -> None:
    """Apply the changes at the store's current prices. Raises as `update_checkout` does."""
    with slow_request(purchase.checkout.merchant_id):
        update_checkout(
            claim=purchase.claim(request, "update_checkout"),
            changes=validated(CheckoutUpdateInput, changes),
            by_buyer=True,
            now=timezone.now(),
        )

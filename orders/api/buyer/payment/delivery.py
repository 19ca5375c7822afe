"""The buyer's own changes to a store-priced checkout: email, address and delivery option."""

from __future__ import annotations

from typing import Any

from django import forms
from django.http import HttpRequest, QueryDict
from django.utils import timezone
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy, gettext_noop

from orders.api.buyer.cart_problems import translate_message
from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.api.capacity import slow_request
from orders.api.validation.cart_inputs import CheckoutUpdateInput
from orders.api.validation.inputs import validated
from orders.base.geography.addresses import (
    missing_fields,
    region_of,
    store_address,
    wrong_fields,
)
from orders.base.geography.local_countries import local_countries
from orders.checkouts.delivery import is_parcel
from orders.checkouts.store_checkout import update_checkout
from orders.core.responses import CheckoutResponder
from orders.models import CheckoutSession
from orders.stores.quotes import Quote

CONTACT_FIELDS = ("email", "name", "phone")
WHOSE_NAME = gettext_noop("Choose your own name, also if the order is a gift.")
MISSING = {
    "line1": gettext_noop("Enter your street address."),
    "city": gettext_noop("Enter your city."),
    "state": gettext_noop("Enter the name or code of your state or province."),
    "postal_code": gettext_noop("Enter your postal code."),
}
WRONG = MISSING | {
    "postal_code": gettext_noop("Check your postal code. It is not valid in this country.")
}


def _text(label: str, autocomplete: str, length: int, *, required: bool = True) -> forms.CharField:
    widget = forms.TextInput({"autocomplete": f"shipping {autocomplete}"})
    return forms.CharField(
        label=gettext_lazy(label), max_length=length, required=required, widget=widget
    )


class AddressForm(forms.Form):
    email = forms.EmailField(max_length=254)  # the page has one input for this and the payment
    name = _text(gettext_noop("Full name"), "name", 200)
    country = forms.ChoiceField(
        label=gettext_lazy("Country"),
        choices=local_countries,
        widget=forms.Select({"autocomplete": "shipping country"}),
    )
    line1 = _text(gettext_noop("Address"), "address-line1", 200, required=False)
    line2 = _text(gettext_noop("Flat or suite (optional)"), "address-line2", 200, required=False)
    company = _text(gettext_noop("Company (optional)"), "organization", 200, required=False)
    city = _text(gettext_noop("City"), "address-level2", 100, required=False)
    state = _text(gettext_noop("State or region"), "address-level1", 100, required=False)
    postal_code = _text(gettext_noop("Postal code"), "postal-code", 20, required=False)

    def __init__(self, *args: Any, quote: Quote | None = None, **options: Any) -> None:
        super().__init__(*args, **options)
        self._is_parcel = quote is None or is_parcel(quote)
        self.fields["line1"].required = self._is_parcel
        self.fields["line1"].error_messages["required"] = _(MISSING["line1"])
        required = quote.required_fields if quote else ()
        self.needs_state = "state" in required
        if "line2" in required and self._is_parcel:
            self.fields["line2"].label = _("Flat or suite")
        if "phone" in required:
            self.fields["phone"] = forms.CharField(
                label=_("Phone"),
                max_length=40,
                widget=forms.TextInput({"type": "tel", "autocomplete": "shipping tel"}),
                error_messages={"required": _("Enter your phone number.")},
            )

    @classmethod
    def of(cls, checkout: CheckoutSession, posted: QueryDict | None = None) -> AddressForm:
        quote = Quote.load(checkout.pricing["quote"]) if checkout.pricing else None
        form = cls(posted, quote=quote, initial=checkout.buyer | (checkout.shipping_address or {}))
        if "phone" in form.fields and checkout.buyer.get("phone"):
            form.fields["phone"].required = False
        if name := checkout.buyer.get("name"):
            form._add_buyer_name(name)
        return form

    def _add_buyer_name(self, name: str) -> None:
        """Ask for it if the buyer was the recipient, whose new name is a correction or a gift's."""
        recipient, label = self.data.get("name", "").strip(), _("Name on the receipt")
        field = self.fields["buyer_name"] = forms.CharField(
            label=label, max_length=200, required=False, initial=name, show_hidden_initial=True
        )
        # A saved address is posted without the field. A name from this page is the only one given.
        is_unclear = self.data.get("buyer_name") == name == self.initial["name"]
        is_new = recipient.casefold().split() not in ([], name.casefold().split())
        if is_unclear and is_new and not self.data.get("names_buyer"):
            field.widget = forms.HiddenInput()
            self.fields["receipt_name"] = forms.ChoiceField(
                label=label,
                choices=[("", _("Choose")), (recipient, recipient), (name, name)],
                error_messages=dict.fromkeys(("required", "invalid_choice"), _(WHOSE_NAME)),
            )
        self.order_fields(["email", "name", "buyer_name", "receipt_name"])

    def clean(self) -> None:
        values = self.cleaned_data
        if "country" not in values:
            return
        values |= store_address(values)
        errors = {name: _(WRONG[name]) for name in wrong_fields(values)}
        if conflict := region_of(values).conflict:
            errors["state"] = translate_message(conflict)
        if self._is_parcel:
            errors |= {name: _(MISSING[name]) for name in missing_fields(values)}
        for name, message in errors.items():
            if name not in self.errors:
                self.add_error(name, message)

    def changes(self, checkout: CheckoutSession) -> dict[str, Any]:
        """Return the update. It keeps the recipient's phone, unless a saved address replaces it."""
        phone = self.data.get("phone", (checkout.shipping_address or {}).get("phone"))
        values = {"phone": phone} | self.cleaned_data
        address = {name: value for name, value in values.items() if value}
        buyer = {"name": address["name"]} | checkout.buyer | {"email": address.pop("email")}
        typed_name, chosen_name = address.pop("buyer_name", ""), address.pop("receipt_name", "")
        if typed_name and "buyer_name" in self.changed_data:
            buyer["name"] = typed_name
        elif self.data.get("names_buyer") and buyer["name"] == self.initial.get("name"):
            buyer["name"] = address["name"]  # it may have been saved with a typo
        buyer["name"] = chosen_name or buyer["name"]
        return {"buyer": buyer, "shipping_address": address}

    def offer_countries(self, choices: list[tuple[str, str]]) -> None:
        """List only these. The store still decides about any other, as in a saved address."""
        if len(choices) > 1 or self.initial.get("country", choices[0][0]) != choices[0][0]:
            choices = [("", _("Choose")), *choices]
        self.fields["country"].widget.choices = choices


def posted_changes(
    checkout: CheckoutSession, posted: QueryDict, form: AddressForm | None
) -> dict[str, Any]:
    """Return the update for a valid address form, or else for the contact details alone."""
    changes = form.changes(checkout) if form else {}
    contact = {name: text for name in CONTACT_FIELDS if (text := posted.get(name, "").strip())}
    if contact and not form:
        changes["buyer"] = checkout.buyer | contact
    return changes | {name: posted[name] for name in ("shipping_option", "note") if name in posted}


def is_own_pickup(purchase: OpenPurchase) -> bool:
    """Whether the buyer collects the items, and can say in whose name."""
    pricing = purchase.checkout.pricing
    return bool(pricing and Quote.load(pricing["quote"]).is_pickup and purchase.is_changeable)


def has_name(checkout: CheckoutSession) -> bool:
    return bool(checkout.buyer.get("name") or (checkout.shipping_address or {}).get("name"))


def change_purchase(
    request: HttpRequest,
    purchase: OpenPurchase,
    changes: dict[str, Any],
    *,
    respond: CheckoutResponder | None = None,
) -> None:
    """Apply the changes at the store's current prices. Raises as `update_checkout` does."""
    with slow_request(purchase.checkout.merchant_id):
        update_checkout(
            claim=purchase.claim(request, "update_checkout"),
            changes=validated(CheckoutUpdateInput, changes),
            respond=respond,
            by_buyer=True,
            now=timezone.now(),
        )

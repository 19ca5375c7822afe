"""The form that corrects an order's carrier, tracking number, shipping address or email."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_units import parcels_of
from orders.base.emails import is_same_email
from orders.base.geography.addresses import POSTAL_FIELDS
from orders.base.geography.countries import UNKNOWN_COUNTRY, country_code
from orders.base.typed_text import plain_contact
from orders.fulfilment.corrections import address_errors
from orders.fulfilment.update_shipping import (
    email_violations,
    shipping_version,
    shipping_violations,
    update_shipping,
)
from orders.models import Order, StoreOrder
from orders.payments.effects.shipping_corrections import PARCEL_FIELDS
from orders.ui.forms.email_field import EmailField
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.parcel_form import ParcelForm

ADDRESS_FIELDS = (*POSTAL_FIELDS, "phone")
EMAIL_PERMISSION = "orders.delete_buyer"  # managers and finance staff
UPDATE_THE_STORE = "Sarvex sends this to your store if it accepts corrections. Check it there too."
SEND_THE_LINK = "Earlier links to the order no longer work. Use Send receipt to send the new one."


class ShippingForm(ParcelForm):
    name = forms.CharField(label="Recipient name", required=False, max_length=200)
    company = forms.CharField(label="Company", required=False, max_length=200)
    line1 = forms.CharField(label="Address line 1", required=False, max_length=200)
    line2 = forms.CharField(label="Address line 2", required=False, max_length=200)
    city = forms.CharField(label="City", required=False, max_length=100)
    state = forms.CharField(label="State or county", required=False, max_length=100)
    postal_code = forms.CharField(label="Postal code", required=False, max_length=20)
    country = forms.CharField(
        label="Country", required=False, max_length=100, help_text="A name, or a code such as US."
    )
    phone = forms.CharField(label="Phone", required=False, max_length=40)
    email = EmailField(
        label="Buyer's email",
        help_text="Links sent earlier stop working. Correct it in any connected store too.",
    )
    shown_email = forms.CharField(widget=forms.HiddenInput, required=False)
    version = forms.CharField(widget=forms.HiddenInput, required=False, max_length=32)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for name in PARCEL_FIELDS:
            self.show_only_if(name, condition=len(parcels_of(self.action.row)) == 1)
        for name in ADDRESS_FIELDS:
            self.show_only_if(name, condition=not shipping_violations(self.action.row))
        if not self.action.may_change_email:
            del self.fields["email"], self.fields["shown_email"]
        elif self.data.get("email", "").strip() == self.data.get("shown_email", "").strip():
            self.fields["email"].required, self.fields["email"].validators = False, []

    def body(self) -> dict[str, Any]:
        """Match the fingerprint of 0.6.0: no empty company, and the country as typed."""
        body = {name: value for name, value in super().body().items() if value or name != "company"}
        return body | {"country": (self["country"].data or "").strip().upper()}

    def clean_country(self) -> str:
        text: str = self.cleaned_data["country"]
        if text in ("", (self.action.row.shipping_address or {}).get("country")):
            return text
        if code := country_code(text):
            return code
        raise forms.ValidationError(UNKNOWN_COUNTRY)

    def clean(self) -> dict[str, Any]:
        """An address can be added or changed, but not removed. A download's may have no street."""
        values = super().clean()
        # An email that was not edited must not undo a correction made since the form was opened.
        if values.pop("shown_email", None) == values.get("email"):
            values.pop("email", None)
        if _changes_address(self.action.row, values):
            blank = [name for name in ("line1", "country") if values.get(name) == ""]
            errors = address_errors(self.action.row, _address(values))
            for name, message in (errors | dict.fromkeys(blank, "This field is required.")).items():
                if name not in self.errors:
                    self.add_error(name, message)
        return values


class EditShipping(OrderAction):
    slug, route, permission = "shipping", "update_shipping", "orders.ship_order"
    title, submit_label = "Edit shipping", "Save"
    form_class = ShippingForm

    @property
    def may_change_email(self) -> bool:
        return self.viewer.has_permission(EMAIL_PERMISSION) and not email_violations(self.row)

    def get_violations(self) -> list[str]:
        return [] if self.may_change_email else shipping_violations(self.row)

    def initial(self) -> dict[str, Any]:
        order = self.row
        parcel = {name: getattr(order, name) for name in PARCEL_FIELDS}
        emails = dict.fromkeys(("email", "shown_email"), order.buyer.get("email", ""))
        address = order.shipping_address or {}
        return {**address, **parcel, **emails, "version": shipping_version(order)}

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [*self.identity(), *self.shipping_rows()]

    def notice(self) -> str:
        """An HTTP store takes corrections only if it implements the optional action."""
        return UPDATE_THE_STORE if StoreOrder.objects.filter(order=self.row).exists() else ""

    def get_effects(self) -> list[str]:
        if parcels_of(self.row):
            return ["This corrects the order's record. It does not redirect a parcel."]
        return ["The total, tax and shipping cost stay the same."]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        changes = {name: form_data[name] for name in (*PARCEL_FIELDS, "email") if name in form_data}
        if _changes_address(self.row, form_data):
            changes["shipping_address"] = plain_contact(_address(form_data))
        return update_shipping(
            claim=claim, changes=changes, expected_version=form_data["version"], now=timezone.now()
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        previous = self.row.buyer.get("email", "")
        ends_links = previous and not is_same_email(previous, form_data.get("email", previous))
        sentences = ["Shipping details saved.", SEND_THE_LINK if ends_links else "", self.notice()]
        return " ".join(filter(None, sentences))


def _address(values: dict[str, Any]) -> dict[str, str]:
    return {name: values[name] for name in ADDRESS_FIELDS if values.get(name)}


def _changes_address(order: Order, values: dict[str, Any]) -> bool:
    """Ignore surrounding whitespace, which the form trims."""
    stored = (order.shipping_address or {}).items()
    return _address(values) != {name: value.strip() for name, value in stored if value.strip()}

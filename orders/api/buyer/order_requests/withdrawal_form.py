"""The form on which a buyer withdraws from the contract. It asks for no reason."""

from __future__ import annotations

import re

from django import forms
from django.http import QueryDict
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from orders.api.buyer.order_requests.request_forms import entered_quantities, quantity_fields
from orders.core.buyers.eu_purchases import withdrawable_units
from orders.models import Order
from orders.order_requests.receive_withdrawal import Statement

# The name is the only free text in an email that can go to any address.
LINK = re.compile(r"://|www\.|@|\.\w+/", re.IGNORECASE)


class WithdrawalForm(forms.Form):
    """`position` counts the earlier withdrawals, so a form that is sent again acts once."""

    position = forms.IntegerField(widget=forms.HiddenInput, min_value=0)
    name = forms.CharField(
        label=gettext_lazy("Full name"),
        max_length=200,
        widget=forms.TextInput({"autocomplete": "name"}),
    )
    email = forms.EmailField(
        label=gettext_lazy("Email for the acknowledgement"),
        max_length=254,
        widget=forms.EmailInput({"autocomplete": "email"}),
    )

    def __init__(self, order: Order, data: QueryDict | None, *, position: int) -> None:
        contact = (order.shipping_address or {}) | order.buyer
        super().__init__(data, initial=contact | {"position": position})
        self.fields |= quantity_fields(self, order, withdrawable_units(order), selects_all=True)

    def clean_name(self) -> str:
        if LINK.search(self.cleaned_data["name"]):
            raise forms.ValidationError(_("Enter only your name."))
        return " ".join(self.cleaned_data["name"].split())

    def clean(self) -> None:
        if not (self.errors or entered_quantities(self)):
            raise forms.ValidationError(_("Choose at least one item."))

    def statement(self) -> Statement:
        values = {name: self.cleaned_data[name] for name in ("name", "email", "position")}
        return Statement(quantities=entered_quantities(self), **values)

"""The forms on which a buyer asks to cancel an order, to return items or for another address."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from django import forms
from django.http import QueryDict
from django.utils.translation import gettext as _

from orders.accounting.order_units import units_of
from orders.accounting.replacements import held_names
from orders.accounting.shipments import is_pickup
from orders.api.buyer.payment.delivery import AddressForm
from orders.api.protocols.shops import shop_of
from orders.base.geography.addresses import POSTAL_FIELDS
from orders.core.buyers.address_books import book_of_default
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.buyers.eu_purchases import withdrawal_path
from orders.core.request_results import results_by_order
from orders.core.rules.request_rules import MAX_REQUESTS, is_open, request_obstacle, requested_units
from orders.models import Order, OrderRequest
from orders.order_requests.create_request import NewRequest

Type = OrderRequest.Type

FORM_POLICY = {"form-action": ("'self'",)}
QUANTITY = "quantity_"


def quantity_fields(
    form: forms.Form, order: Order, limits: Mapping[int, int], *, selects_all: bool = False
) -> dict[str, forms.Field]:
    """A sent form may exceed the limits, so that its repeat is valid after a refund."""
    fields: dict[str, forms.Field] = {}
    names = held_names(order)
    for index, item in enumerate(order.line_items):
        name, limit = f"{QUANTITY}{index}", limits.get(index, 0)
        if limit or name in form.data:
            fields[name] = forms.IntegerField(
                label=names[index],
                help_text=_("How many, up to %(limit)s") % {"limit": limit},
                initial=limit if selects_all else None,
                required=False,
                min_value=0,
                max_value=item["quantity"] if form.is_bound else limit,
            )
    return fields


def entered_quantities(form: forms.Form) -> dict[int, int]:
    return {
        int(name.removeprefix(QUANTITY)): quantity
        for name, quantity in form.cleaned_data.items()
        if name.startswith(QUANTITY) and quantity
    }


class RequestForm(forms.Form):
    """`position` counts the order's earlier requests, so a form that is sent again acts once."""

    position = forms.IntegerField(widget=forms.HiddenInput, min_value=0, max_value=2 * MAX_REQUESTS)

    def __init__(
        self,
        order: Order,
        request_type: str,
        data: QueryDict | None = None,
        *,
        position: int = 0,
        pending: Mapping[int, int] | None = None,
    ) -> None:
        super().__init__(data, initial={"position": position}, auto_id=f"{request_type}_%s")
        self.order, self.type, lines = order, request_type, units_of(order)
        self.has_quantities = any(name.startswith(QUANTITY) for name in self.data)
        self.unshipped: dict[int, int] = {}
        if pending:  # a new request replaces it, so it starts with the same items
            self.initial = {
                **self.initial,
                **{f"{QUANTITY}{line.index}": pending.get(line.index, 0) for line in lines},
            }
        if request_type == Type.ADDRESS:
            self.title, self.button = _("Change the address"), _("Request address change")
            fields = AddressForm().fields
            self.fields |= {name: fields[name] for name in POSTAL_FIELDS}
            current = order.buyer | (order.shipping_address or {})
            self.initial.update({name: current.get(name) for name in POSTAL_FIELDS})
            if book_of_default(order):
                self.fields["once"] = forms.BooleanField(
                    label=_("For this order only"),
                    help_text=_("Otherwise, your new address becomes your default address."),
                    required=False,
                )
        elif request_type == Type.CANCEL:
            self.title, self.button = _("Cancel this order"), _("Request cancellation")
            if any(line.shipped for line in lines):
                self.title = (
                    _("Cancel the uncollected items")
                    if is_pickup(order)
                    else _("Cancel the unshipped items")
                )
            self.unshipped = {line.index: line.to_ship for line in lines if line.to_ship}
            if sum(self.unshipped.values()) > 1 or self.has_quantities:
                self.fields |= quantity_fields(self, order, self.unshipped, selects_all=True)
        else:
            self.title, self.button = _("Return items"), _("Request return")
            limits = {line.index: line.returnable for line in lines}
            self.fields |= quantity_fields(self, order, limits)
        self.fields["reason"] = forms.CharField(
            label=_("Reason (optional)"),
            required=False,
            max_length=500,
            widget=forms.Textarea({"rows": 3}),
        )

    def clean(self) -> dict[str, Any]:
        if self.type == Type.RETURN and not (self.errors or self.new_request().quantities):
            raise forms.ValidationError(_("Enter how many of an item you want to return."))
        if self.has_quantities and not (self.errors or entered_quantities(self)):
            raise forms.ValidationError(_("Enter how many of an item you want to cancel."))
        return self.cleaned_data

    def new_request(self, buyer_id: str = "") -> NewRequest:
        values = self.cleaned_data
        address = {name: values[name] for name in POSTAL_FIELDS if values.get(name)}
        quantities = entered_quantities(self)
        earlier = self.order.requests.filter(withdrawal__isnull=True)
        return NewRequest(
            type=self.type,
            quantities={} if quantities == self.unshipped else quantities,
            address=address,
            buyer_id=buyer_id,
            reason=values["reason"],
            is_whole_list=values["position"] == earlier.count(),  # it showed the pending items
        )


def requests_context(order: Order, link: BuyerLink) -> dict[str, Any]:
    """Return the order's requests, and a form for each request that the buyer can make."""
    results = results_by_order([order])[order.id]
    earlier = [result.request for result in results]
    position = sum(not request.withdrawal for request in earlier)
    pending = {request.type: requested_units(request) for request in filter(is_open, earlier)}
    # A checkout with the merchant's own prices does not say whether it is a parcel.
    is_delivered = order.shipping_address or order.checkout.pricing
    return {
        "requests": results,
        "order_path": link.path,
        "withdrawal_path": withdrawal_path(order, shop_of(order.merchant_id).sells_to_eu),
        "request_forms": [
            RequestForm(order, request_type, position=position, pending=pending.get(request_type))
            for request_type in (Type.values if is_delivered else [Type.CANCEL, Type.RETURN])
            if not request_obstacle(order, request_type, earlier)
        ],
    }

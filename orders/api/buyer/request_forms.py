"""The forms on which a buyer asks to cancel an order, to return items or for another address."""

from __future__ import annotations

from typing import Any

from django import forms
from django.http import QueryDict

from orders.api.buyer.delivery import AddressForm
from orders.base.addresses import POSTAL_FIELDS
from orders.core.buyer_links import BuyerLink
from orders.core.line_items import line_name
from orders.core.order_units import units_of
from orders.core.request_results import NOUNS, results_by_order
from orders.core.rules.request_rules import MAX_REQUESTS, request_obstacle
from orders.core.shipments import is_pickup
from orders.models import Order, OrderRequest
from orders.order_requests.create_request import NewRequest

Type = OrderRequest.Type

FORM_POLICY = {"form-action": ("'self'",)}
QUANTITY = "quantity_"


class RequestForm(forms.Form):
    """`position` counts the order's earlier requests, so a form that is sent again acts once."""

    position = forms.IntegerField(widget=forms.HiddenInput, min_value=0, max_value=2 * MAX_REQUESTS)

    def __init__(
        self, order: Order, request_type: str, data: QueryDict | None = None, *, position: int = 0
    ) -> None:
        super().__init__(data, initial={"position": position}, auto_id=f"{request_type}_%s")
        self.type, lines = request_type, units_of(order)
        self.title, self.noun = "Return items", NOUNS[request_type]
        if request_type == Type.ADDRESS:
            self.title = "Change the address"
            fields = AddressForm().fields
            self.fields |= {name: fields[name] for name in POSTAL_FIELDS}
            current = order.buyer | (order.shipping_address or {})
            self.initial.update({name: current.get(name) for name in POSTAL_FIELDS})
        if request_type == Type.CANCEL:
            has_shipped = any(line.shipped for line in lines)
            adjective = "uncollected" if is_pickup(order) else "unshipped"
            self.title = f"Cancel the {adjective} items" if has_shipped else "Cancel this order"
        for line in lines if request_type == Type.RETURN else ():
            name = f"{QUANTITY}{line.index}"
            if line.returnable or name in self.data:
                self.fields[name] = forms.IntegerField(
                    label=line_name(order.line_items[line.index]),
                    help_text=f"How many, up to {line.returnable}",
                    required=False,
                    min_value=0,
                    max_value=line.ordered if self.is_bound else line.returnable,
                )
        self.fields["reason"] = forms.CharField(
            label="Reason (optional)",
            required=False,
            max_length=500,
            widget=forms.Textarea({"rows": 3}),
        )

    def clean(self) -> dict[str, Any]:
        if self.type == Type.RETURN and not (self.errors or self.new_request().quantities):
            raise forms.ValidationError("Enter how many of an item you want to return.")
        return self.cleaned_data

    def new_request(self, buyer_id: str = "") -> NewRequest:
        quantities = {
            int(name.removeprefix(QUANTITY)): quantity
            for name, quantity in self.cleaned_data.items()
            if name.startswith(QUANTITY) and quantity
        }
        values = self.cleaned_data
        address = {name: values[name] for name in POSTAL_FIELDS if values.get(name)}
        return NewRequest(
            type=self.type,
            quantities=quantities,
            address=address,
            buyer_id=buyer_id,
            reason=values["reason"],
        )


def requests_context(order: Order, link: BuyerLink) -> dict[str, Any]:
    """Return the order's requests, and a form for each request that the buyer can make."""
    results = results_by_order([order])[order.id]
    earlier = [result.request for result in results]
    # A checkout with the merchant's own prices does not say whether it is a parcel.
    is_delivered = order.shipping_address or order.checkout.pricing
    return {
        "requests": results,
        "order_path": link.path,
        "request_forms": [
            RequestForm(order, request_type, position=len(earlier))
            for request_type in (Type.values if is_delivered else [Type.CANCEL, Type.RETURN])
            if not request_obstacle(order, request_type, earlier)
        ],
    }

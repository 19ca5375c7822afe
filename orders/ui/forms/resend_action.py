"""The form that sends a parcel again, or exchanges its items for others at the same price."""

from __future__ import annotations

from copy import copy
from typing import Any

from django import forms
from django.db.models import Q
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.line_items import line_name, product_of, with_options
from orders.accounting.line_stock import unclear_restocks
from orders.accounting.order_units import parcels_of
from orders.accounting.replacements import resendable_units
from orders.accounting.shipments import item_names, shipped_label
from orders.accounting.shipping_holds import Hold
from orders.accounting.store_lines import named_lines
from orders.base.order_items import Parcel, ParcelItem
from orders.core.messages.destinations import destinations
from orders.core.purchase_status.labels import EXCLUDED
from orders.core.purchase_status.progress import count_items
from orders.core.rules.item_rules import ItemChoice
from orders.core.rules.request_rules import is_open, requested_units
from orders.errors import Invalid, ServiceError
from orders.fulfilment.exchanges import alternatives, stock_moves, stock_warning, substitutes
from orders.fulfilment.replacement_contents import NOTHING_TO_RESEND, replacement_contents
from orders.fulfilment.replacement_holds import replacement_holds
from orders.fulfilment.ship_order import ship_order
from orders.fulfilment.update_shipping import shipping_version
from orders.models import Order, OrderRequest, Product
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.item_fields import has_stock, restock_summary
from orders.ui.forms.parcel_actions import ParcelAction
from orders.ui.forms.parcel_form import ParcelForm, link_field
from orders.ui.forms.ship_action import CHECKBOXES, MAX_QUANTITY, QUANTITY, hold_checkbox
from orders.ui.plain_select import PlainSelect

OPEN_RETURN = "The buyer has asked to return {}. Replacing or exchanging an item settles that."
OPEN_WITHDRAWAL = (
    "The buyer has withdrawn from the contract, and that stays open. If they agreed to this parcel"
    " instead, accept the withdrawal without a refund."
)
RESTOCKED_BEFORE = "A unit of {} was restocked before. Choose Yes if another has come back."
SKU, MAX_PRODUCTS = "sku_{}", 200
REVIEW, RESTOCK = "Review replacement", {"on": True, "off": False}


class ResendForm(ParcelForm):
    """Limits and holds are checked under the order's lock, so that a repeated form is valid."""

    tracking_url = link_field()
    restock = forms.ChoiceField(
        label="Restock the replaced items",
        required=False,
        choices=[("", "Only exchanged items"), ("on", "Yes, they came back"), ("off", "No")],
    )
    despite_stock = forms.BooleanField(label="Let the stock go below zero", required=False)
    version = forms.CharField(widget=forms.HiddenInput, max_length=32)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        order, items = self.action.row, self.action.parcel["line_items"]
        allowed, lines, names = self.action.units, named_lines(order), []
        choices = _exchange_choices(order, items)
        for item in items:
            name, maximum = QUANTITY.format(item["index"]), allowed.get(item["index"], 0)
            self.fields[name] = forms.IntegerField(
                label=line_name(product_of(lines, item)),
                help_text=f"{maximum} of {item['quantity']} can be sent again.",
                min_value=0,
                max_value=MAX_QUANTITY,
            )
            self.fields[name].widget.attrs |= {"max": maximum, "inputmode": "numeric"}
            names += [name, self._add_product(item, choices[item["index"]])]
        self.show_only_if("restock", condition=has_stock(order))
        if unclear := [line_name(order.line_items[i]) for i in sorted(unclear_restocks(order))]:
            self.fields["restock"].help_text = RESTOCKED_BEFORE.format(", ".join(unclear))
        self.show_only_if("despite_stock", condition=bool(self.data.get("despite_stock")))
        self.order_fields([*names, "restock", "despite_stock"])
        for hold in self.action.holds():
            if hold.code in CHECKBOXES:
                self.fields[CHECKBOXES[hold.code]] = checkbox = hold_checkbox(hold)
                checkbox.required = False

    def _add_product(self, item: ParcelItem, choices: list[tuple[str, str]]) -> str:
        sent, name = product_of(self.action.row.line_items, item), SKU.format(item["index"])
        self.fields[name] = forms.CharField(
            label=f"Exchange {line_name(sent)} for",
            required=False,
            max_length=100,
            widget=PlainSelect(choices=[("", "The same product"), *choices]),
        )
        self.show_only_if(name, condition=bool(choices))
        return name

    def clean(self) -> dict[str, Any]:
        super().clean()
        for item in self.action.parcel["line_items"]:
            quantity, sku = QUANTITY.format(item["index"]), SKU.format(item["index"])
            if self.cleaned_data.get(sku) and self.cleaned_data.get(quantity) == 0:
                self.add_error(quantity, "Enter how many to exchange, or choose the same product.")
        return self.cleaned_data

    def with_errors(self, error: Invalid) -> ActionForm:
        if "despite_stock" in error.extra_fields.get("errors", ()):
            self.fields["despite_stock"].widget = forms.CheckboxInput()
        return super().with_errors(error)

    def body(self) -> dict[str, Any]:
        newer = ("restock", SKU.format(""))  # match the fingerprint that 0.6.0 gives the form
        fields = (
            (n, value) for n, value in super().body().items() if value or not n.startswith(newer)
        )
        body = {name: value for name, value in fields if not name.startswith("despite_")}
        return body | {"replaces": self.action.parcel["id"]}


def _exchange_choices(order: Order, items: list[ParcelItem]) -> dict[int, list[tuple[str, str]]]:
    """Offer the other products at the same price, each line's own variants first."""
    sent = {item["index"]: product_of(order.line_items, item).get("sku", "") for item in items}
    grouped = Product.objects.filter(merchant=order.merchant_id, sku__in=sent.values())
    groups = dict(grouped.exclude(group="").values_list("sku", "group"))
    among = Q(rank__lte=MAX_PRODUCTS + 1) | Q(group__in=groups.values())
    offered, choices = alternatives(order, among, now=timezone.now()), {}
    for index, sku in sent.items():
        others = [product for product in offered.get(index, ()) if product.sku != sku]
        others.sort(key=lambda product: product.group != groups.get(sku))
        choices[index] = [(product.sku, _label(product)) for product in others[:MAX_PRODUCTS]]
    return choices


def _label(product: Product) -> str:
    stock = "" if product.stock is None else f", {product.stock} in stock"
    return f"{with_options(product.name, product.options)} ({product.sku}{stock})"


class Resend(ParcelAction):
    slug, route, title = "resend", "ship_order", "Send again or exchange"
    form_class, template = ResendForm, "people/resend.html"

    @property
    def units(self) -> dict[int, int]:
        return resendable_units(self.row, self.parcel)

    def holds(self) -> list[Hold]:
        return replacement_holds(self.row, self.units)

    def get_violations(self) -> list[str]:
        if self.row.is_excluded:
            return [EXCLUDED]
        return [] if self.units else [NOTHING_TO_RESEND]

    def notice(self) -> str:
        notices = list(map(str, self.holds()))
        for request in filter(is_open, self.row.requests.all()):
            if request.withdrawal or request.type == OrderRequest.Type.RETURN:
                items = ItemChoice(quantities=requested_units(request)).describe(self.row)
                notices.append(OPEN_WITHDRAWAL if request.withdrawal else OPEN_RETURN.format(items))
        return " ".join(notices)

    def summary_rows(self) -> list[tuple[str, Any]]:
        addresses = destinations(self.row.checkout.pricing, self.row.shipping_address)
        return [
            *super().summary_rows(),
            *((name, ", ".join(lines)) for name, lines in addresses.items()),
        ]

    def get_effects(self) -> list[str]:
        checkout = self.row.checkout
        stock = "The items are deducted from your stock."
        if checkout.pricing is None or checkout.pricing_store_id:
            stock = "Check that your store's stock counts the replacement."
        return [f"The buyer pays nothing. {stock} You cannot undo this."]

    def initial(self) -> dict[str, Any]:
        quantities = {QUANTITY.format(item["index"]): 0 for item in self.parcel["line_items"]}
        return {**quantities, "version": shipping_version(self.row)}

    def by_line(self, form_data: dict[str, Any], name: str) -> dict[int, Any]:
        indexes = range(len(self.row.line_items))
        return {index: value for index in indexes if (value := form_data.get(name.format(index)))}

    def button(self, form: ActionForm) -> Button:
        """Return a button with a summary, which the user must have seen before anything is sent."""
        if not form.is_bound or form.errors.keys() - {"despite_stock"}:
            return Button(label=REVIEW)
        order, values, replaces = copy(self.row), form.cleaned_data, self.parcel["id"]
        try:
            units = replacement_contents(order, replaces, self.by_line(values, QUANTITY), None)
            products = substitutes(order, replaces, self.by_line(values, SKU), now=timezone.now())
        except ServiceError:  # pressing the button shows why
            return Button(label=REVIEW)
        items = [ParcelItem(index=index, quantity=count) for index, count in units.items()]
        for item in (item for item in items if item["index"] in products):
            item["substitute"] = products[item["index"]]
        parcel: Parcel = {**self.parcel, "id": "preview", "replaces": replaces, "line_items": items}
        order.parcels = [*parcels_of(order), parcel]
        back, sent = stock_moves(order, restock=RESTOCK.get(values["restock"]))
        summary = f"This sends {', '.join(item_names(order, items))}. {restock_summary(back)}"
        return Button(
            label=f"Send {count_items(sum(units.values()))}",
            explanation=f"{summary} {stock_warning(order, back, sent)}".strip(),
        )

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return ship_order(
            claim=claim,
            carrier=form_data["carrier"] or None,
            tracking_number=form_data["tracking_number"] or None,
            tracking_url=form_data["tracking_url"] or None,
            quantities=self.by_line(form_data, QUANTITY),
            replaces=self.parcel["id"],
            skus=self.by_line(form_data, SKU),
            restock=RESTOCK.get(form_data["restock"]),
            despite_stock=form_data["despite_stock"],
            is_unchanged=lambda order: shipping_version(order) == form_data["version"],
            despite_holds=[code for code, name in CHECKBOXES.items() if form_data.get(name)],
            is_by_user=True,
            now=timezone.now(),
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        self.row.refresh_from_db()
        return f"The replacement is {shipped_label(self.row)}."

"""The form that restocks items that came back or will not leave."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone
from django.utils.functional import cached_property

from idempotency.responses import ActionResponse, Claim
from orders.accounting.line_items import line_name
from orders.accounting.line_stock import stock_of
from orders.accounting.order_account import account_of
from orders.accounting.order_units import parcels_of
from orders.fulfilment.restock_items import amount_unpaid_for_goods, is_in_store, restock_items
from orders.models import Order
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.refund_action import WITHOUT_LIMIT
from orders.ui.forms.ship_action import MAX_QUANTITY


class RestockForm(ActionForm):
    """The limits are checked under the order's lock, so a form that is sent again stays valid."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for name, item in self.action.items.items():
            line = self.action.row.line_items[item["index"]]
            product = line_name(line)
            if item.get("sku", "") not in ("", line.get("sku")):
                product = f"{item['sku']} (sent for {product})"
            is_shipped = "quantity_returned" not in item
            self.fields[name] = forms.IntegerField(
                label=f"{product}: {'came back' if is_shipped else 'will not ship'}",
                help_text=f"Up to {item['quantity']}.",
                required=False,
                min_value=0,
                max_value=MAX_QUANTITY,
            )
            self.show_only_if(name, condition=item["quantity"] > 0)

    def clean(self) -> dict[str, Any]:
        values = {name: value for name, value in self.cleaned_data.items() if value}
        if not (self.errors or values.keys() - {"intent"}):
            raise forms.ValidationError("Enter a quantity.")
        return values


class Restock(OrderAction):
    slug, route, permission = "restock", "restock_items", "orders.ship_order"
    form_class = RestockForm
    effects = [
        "The items go back in stock, and unshipped ones are taken off the order. No money moves.",
    ]
    success_message = "The items are restocked."

    @property
    def may_close(self) -> bool:
        """Closing assigns refunds to the items, which only a manager or finance may do."""
        return self.viewer.has_permission(WITHOUT_LIMIT)

    @cached_property
    def closes(self) -> bool:
        """Whether the viewer can close a unit that is still to ship, as its money has gone back."""
        order = self.row
        is_paid = order.amount_captured == order.amount_total == order.amount_refundable
        is_open = order.amount_captured and order.status in Order.UNSHIPPED
        if is_paid or not (is_open and self.may_close):
            return False
        account, unpaid = account_of(order), amount_unpaid_for_goods(order)
        return any(0 < account.unit_price(u.index) <= unpaid for u in account.lines if u.to_ship)

    @cached_property
    def items(self) -> dict[str, dict[str, Any]]:
        """The item for `restock_items` that each field stands for, with its largest quantity."""
        is_counted = self.row.checkout.pricing is not None and not is_in_store(self.row)
        items: dict[str, dict[str, Any]] = {}
        for index, line in enumerate(stock_of(self.row)):
            count = line.stranded * is_counted + line.units.to_ship * self.closes
            items[f"unshipped_{index}"] = {
                "index": index,
                "quantity": count,
                "quantity_returned": 0,
            }
            for position, sku in enumerate(line.unreplaced if is_counted else ()):
                item = {"index": index, "quantity": line.away[sku], "sku": sku}
                items[f"returned_{index}_{position}"] = item
        return items

    @property
    def title(self) -> str:
        return "Close and restock" if self.closes else "Restock"

    def get_violations(self) -> list[str]:
        has_units = any(item["quantity"] for item in self.items.values())
        return [] if has_units and not self.row.is_excluded else ["Nothing can be restocked."]

    def initial(self) -> dict[str, Any]:
        """Fill in the unshipped units, unless a refund by item took them.

        No unit may still be paid for: a smaller refund may have been for a parcel and its shipping.
        """
        account = account_of(self.row)
        prices = (
            min(account.unit_price(u.index) * (u.to_ship + u.returnable), account.left[u.index])
            for u in account.lines
        )
        shipping = account.left[-1] if parcels_of(self.row) else 0
        if sum(prices) + shipping > amount_unpaid_for_goods(self.row):
            return {}
        names = (f"unshipped_{line.index}" for line in account.lines if line.unshipped)
        return {name: self.items[name]["quantity"] or None for name in names}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        chosen = self.items.items()
        items = [item | {"quantity": form_data[name]} for name, item in chosen if name in form_data]
        del self.items  # an error shows the form again, with fresh limits
        return restock_items(claim=claim, items=items, may_close=self.may_close, now=timezone.now())

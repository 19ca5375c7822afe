"""The part of a form that chooses an order's units and shipping."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import Any, NamedTuple

from django import forms

from orders.accounting.fees import fees_of, shipping_label
from orders.accounting.order_account import Account, account_of
from orders.accounting.order_units import Units, digital_lines
from orders.accounting.paid_amounts import shipping_parts
from orders.accounting.replacements import held_names
from orders.accounting.shipments import shipped_label
from orders.base.order_items import Restock, money_off
from orders.core.rules.item_rules import ItemChoice, plan_item_refund
from orders.currencies import decimal_text, format_amount
from orders.models import Order
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.fields import AmountField


def has_stock(order: Order) -> bool:
    """Whether the order's items came from the catalogue or a connected store."""
    return order.checkout.pricing is not None or hasattr(order, "store_order")


def restock_summary(rows: list[Restock]) -> str:
    names = ", ".join(f"{row['quantity']} × {row['sku']}" for row in rows)
    return f"It restocks {names}." if names else "Nothing is restocked."


class LineFields(NamedTuple):
    name: str
    price: str
    fields: list[forms.BoundField]


class ItemFields(ActionForm):
    """A quantity for the unshipped and the shipped units of each line.

    The limits are checked under the order's lock, so a form that is sent again stays valid.
    """

    shipping = AmountField(label="Shipping", required=False)
    restock = forms.BooleanField(label="Restock the items that have not shipped", required=False)
    restock_returned = forms.BooleanField(label="Restock the returned items", required=False)
    unshipped_label = ""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        order: Order = self.action.row
        self.account = account_of(order)
        lines = self.account.lines if has_stock(order) else []
        self.fields["restock"].initial = can_restock = any(line.to_ship for line in lines)
        self.show_only_if("restock", condition=can_restock)
        self.show_only_if("restock_returned", condition=any(line.returnable for line in lines))
        self._add_shipping(order)
        for field in self.fields.values():
            if isinstance(field, AmountField):
                field.in_currency(order.currency)
        for name, amount in shipping_fields(self.account).items():
            self.fields[name].help_text = f"Up to {format_amount(amount, order.currency)}."
            self.show_only_if(name, condition=amount > 0)
        left = [format_amount(amount, order.currency) for amount in self.account.left]
        names = held_names(order)
        self.lines = [
            LineFields(
                name=names[units.index],
                price=f"{left[units.index]} for {units.refundable}",
                fields=fields,
            )
            for units in self.account.lines
            if (fields := self.line_fields(units))
        ]

    def other_fields(self) -> list[forms.BoundField]:
        names = {*self.base_fields, *shipping_fields(self.account)}
        return [field for field in self.visible_fields() if field.name in names]

    def _add_shipping(self, order: Order) -> None:
        if not self.account.shipping_left:
            self.fields["shipping"].label = shipping_label(order.checkout)
            return
        for index, fee in enumerate(fees_of(order.checkout)):
            self.fields[f"fee_{index}"] = AmountField(label=fee.name, required=False)
        self.order_fields(list(shipping_fields(self.account)))

    def line_fields(self, units: Units) -> list[forms.BoundField]:
        """Add the line's fields to the form, and return them."""
        added = []
        is_download = units.index in digital_lines(self.action.row)
        for kind, label, maximum in (
            (
                "unshipped",
                self.unshipped_label or f"Not {shipped_label(self.action.row)}",
                units.to_ship,
            ),
            ("returned", "Returned", units.refundable - units.to_ship),
        ):
            name = f"{kind}_{units.index}"
            if maximum > 0 or self.data.get(name):
                is_plain = is_download and maximum == units.refundable
                field = self.fields[name] = forms.IntegerField(
                    label=f"{'Quantity' if is_plain else label} (up to {max(maximum, 0)})",
                    required=False,
                    min_value=0,
                    max_value=units.ordered,
                )
                field.widget.attrs["max"] = max(maximum, 0)
                added.append(self[name])
        return added

    def raw_input(self) -> dict[str, Any]:
        """A browser does not send a cleared checkbox."""
        boxes = self.fields.keys() & {"restock", "restock_returned"}
        return super().raw_input() | {name: self[name].data for name in boxes}

    def clean(self) -> dict[str, Any]:
        """Drop empty values of the fields that depend on the order's state."""
        optional = ("unshipped_", "returned_", "restock_", "despite_", "off_", "extra")
        values = self.cleaned_data.items()
        return {name: value for name, value in values if value or not name.startswith(optional)}


def shipping_fields(account: Account) -> dict[str, int]:
    """Return the amount that is left for the shipping's field, and for each fee's."""
    *fees, shipping = account.shipping_left or account.left[-1:]
    return {"shipping": shipping, **{f"fee_{index}": left for index, left in enumerate(fees)}}


def chosen_items(order: Order, form_data: dict[str, Any]) -> ItemChoice:
    downloads = digital_lines(order)
    counts = {
        index: (form_data.get(f"unshipped_{index}") or 0, form_data.get(f"returned_{index}") or 0)
        for index in range(len(order.line_items))
    }
    fees = [f"fee_{index}" for index in range(len(shipping_parts(order.checkout)) - 1)]
    parts = [form_data.get(name) or 0 for name in (*fees, "shipping")]
    items = ItemChoice(
        quantities={index: sum(pair) for index, pair in counts.items() if any(pair)},
        returned={index: pair[1] for index, pair in counts.items() if pair[1]},
        unshipped={i: pair[0] for i, pair in counts.items() if pair[0] and i not in downloads},
        amounts={i: form_data[f"off_{i}"] for i in counts if form_data.get(f"off_{i}")},
        extra=form_data.get("extra") or 0,
        shipping=sum(parts),
        shipping_parts=parts if fees and any(parts) else [],
        is_goodwill=form_data.get("goodwill", False),
        despite_unassigned=form_data.get("despite_unassigned", False),
    )
    return with_restock(items, form_data, counts.values())


def with_restock(
    items: ItemChoice, form_data: dict[str, Any], counts: Collection[tuple[int, int]]
) -> ItemChoice:
    """Apply each checkbox to its units. `counts` has each line's unshipped and returned ones."""
    boxes = [
        form_data.get(name, False)
        for kind, name in enumerate(("restock", "restock_returned"))
        if any(pair[kind] for pair in counts)
    ]
    if len(set(boxes)) > 1:
        return replace(items, restocks_unshipped=boxes[0], restock=boxes[1])
    return replace(items, restock=any(boxes))


def initial_items(order: Order, items: ItemChoice) -> dict[str, Any]:
    """Return the values with which a form has chosen the items."""
    entry = plan_item_refund(order, items, is_made=True)
    *fees, shipping = entry.get("shipping_parts") or [entry["shipping_amount"]]
    amounts = {"shipping": shipping, **{f"fee_{index}": fee for index, fee in enumerate(fees)}}
    values: dict[str, Any] = {n: decimal_text(a, order.currency) for n, a in amounts.items() if a}
    for line in entry["lines"]:
        values[f"unshipped_{line['index']}"] = line["unshipped"] or None
        values[f"returned_{line['index']}"] = line["quantity"] - line["unshipped"] or None
    off = money_off(entry).items()
    return values | {f"off_{i}": decimal_text(n, order.currency) for i, n in off}

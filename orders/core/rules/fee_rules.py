"""Choose which of an order's fees a refund is for. Makes no query."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from orders.accounting.fees import fees_of
from orders.accounting.order_account import account_of
from orders.accounting.paid_amounts import shipping_parts
from orders.core.rules.item_rules import ItemChoice, chosen_parts
from orders.errors import Invalid
from orders.models import Order


def with_fees(order: Order, choice: ItemChoice, indexes: Iterable[int]) -> ItemChoice:
    """Add whole fees to a choice. Raises `Invalid` unless each can be refunded on its own."""
    paid = shipping_parts(order.checkout)
    parts = chosen_parts(order, choice) if choice.shipping else [0] * len(paid)
    for index in indexes:
        if index >= len(paid) - 1 or not paid[index].total:
            message = f"The order has no fee with index {index} that can be refunded on its own."
            raise Invalid(message, errors={"fees": [message]})
        parts[index] = paid[index].total
    total = max(sum(parts), choice.shipping)  # too much shipping is still rejected
    return replace(choice, shipping=total, shipping_parts=parts, adds_shipping_tax=False)


def allocate_fees(order: Order, choice: ItemChoice, amounts: Mapping[str, int]) -> ItemChoice:
    """Split a choice's shipping by the `amounts` that a store's staff entered for each fee's name.

    The rest goes to the shipping option, and only then to other fees.
    """
    left = account_of(order).shipping_left
    if not (left and choice.shipping):
        return choice
    named = enumerate(max(amounts.get(fee.name, 0), 0) for fee in fees_of(order.checkout))
    parts = [0] * len(left)
    for index, limit in (*named, (-1, left[-1]), *enumerate(left)):
        parts[index] += min(limit, left[index] - parts[index], choice.shipping - sum(parts))
    return replace(choice, shipping_parts=parts)

"""Which units of an order can be refunded or captured, and for how much. Makes no query."""

from __future__ import annotations

import secrets
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from django.utils.text import get_text_list

from orders import currencies
from orders.accounting.fees import fees_of, shipping_names
from orders.accounting.line_items import line_name
from orders.accounting.order_account import Account, account_of
from orders.accounting.order_units import Units, parcels_of, units_of
from orders.accounting.paid_amounts import Paid, paid_amounts, shipping_parts
from orders.accounting.replacements import exchanged_names, held_names
from orders.accounting.store_lines import is_exchanged
from orders.base.order_items import PENDING, ItemRefund, RefundedLine, price_of
from orders.base.shares import prorate
from orders.core.rules.order_rules import InvalidTransition, RefundExceedsCaptured
from orders.currencies import format_amount
from orders.errors import Invalid
from orders.handlers.registry import amounts_of
from orders.models import Order

HAS_SHIPPED = "Items of the order have shipped. Refund them by item instead."


@dataclass(frozen=True, slots=True, kw_only=True)
class ItemChoice:
    """The items to refund. Without `quantities` and `shipping`, it selects all that remain.

    `quantities` maps a line's index to its units. Unshipped units are taken first, except for
    those in `returned`. `shipping` includes its tax, unless `adds_shipping_tax`. A refund is
    rejected once its `unshipped` units have shipped, or anything has if it `cancels` the order.

    `shipping_parts` splits `shipping` into each fee and then the shipping option, with tax. Without
    it, the option is taken first and then the fees.

    `covers` is unassigned money that counts towards the items. A choice that `is_goodwill` can be
    empty. `despite_unassigned` confirms that other unassigned money was not for the items.

    `amounts` is money off lines that the buyer keeps, with tax, and `extra` is goodwill on top.
    `split` is the money for each line, if a user entered it instead of taking the units' prices.
    It decides the refund's tax, and any of it beyond those prices is goodwill, which comes off
    the line's last unit.
    """

    quantities: Mapping[int, int] = field(default_factory=dict)
    returned: Mapping[int, int] = field(default_factory=dict)
    unshipped: Mapping[int, int] = field(default_factory=dict)
    amounts: Mapping[int, int] = field(default_factory=dict)
    extra: int = 0
    shipping: int = 0
    shipping_parts: list[int] = field(default_factory=list)
    adds_shipping_tax: bool = False
    restock: bool = False
    restocks_unshipped: bool | None = None  # see `ItemRefund`
    cancels: bool = False  # only in stored requests of earlier releases
    covers: Mapping[str, int] = field(default_factory=dict)
    is_goodwill: bool = False
    despite_unassigned: bool = False
    despite_unclear_restock: bool = True  # a form asks beside its checkbox; it is not dumped
    skips_bounced: bool = False  # otherwise units whose refund bounced are taken first
    split: Sequence[int] = ()
    replaces: str = ""  # see `ItemRefund`; it is not dumped

    @property
    def is_everything(self) -> bool:
        has_money = self.shipping or self.amounts or self.extra or self.split
        return not (self.quantities or self.is_goodwill or has_money)

    @classmethod
    def of(cls, refund: ItemRefund, *, has_bounced: bool = False) -> ItemChoice:
        """Return the choice that repeats a refund's items."""
        lines = refund["lines"]
        return cls(
            quantities={line["index"]: line["quantity"] for line in lines},
            returned={line["index"]: line["quantity"] - line["unshipped"] for line in lines},
            shipping=refund["shipping_amount"],
            shipping_parts=refund.get("shipping_parts", []),
            restock=refund["restock"],
            restocks_unshipped=refund.get("restocks_unshipped"),
            covers=refund.get("covers", {}),
            split=refund.get("split", ()),
            is_goodwill=not (lines or refund["shipping_amount"] or refund.get("split")),
            skips_bounced=not (has_bounced or any(line["repeated"] for line in lines)),
            replaces=refund.get("replaces", refund["id"]),
        )

    def describe(self, order: Order) -> str:
        """Return the choice as display text, with names and quantities."""
        if self.is_everything:
            return "everything that is left"
        held = held_names(order)
        names = [f"{count} × {held[index]}" for index, count in sorted(self.quantities.items())]
        names += [
            f"{format_amount(amount, order.currency)} off {held[index]}"
            for index, amount in sorted(self.amounts.items())
        ]
        if self.shipping:
            names += shipping_names(order.checkout, chosen_parts(order, self))
        if self.extra:
            names.append(f"an extra {format_amount(self.extra, order.currency)}")
        names += ["goodwill"] * self.is_goodwill
        return str(get_text_list([*names], "and")) or "goodwill"

    def dump(self) -> dict[str, Any]:
        """Return the choice as JSON, for `load`."""
        newer = (
            "covers",
            "is_goodwill",
            "despite_unassigned",
            "skips_bounced",
            "split",
            "shipping_parts",
            "extra",
        )
        override = self.restocks_unshipped
        return {
            "quantities": sorted(map(list, self.quantities.items())),
            "returned": sorted(map(list, self.returned.items())),
            "unshipped": sorted(map(list, self.unshipped.items())),
            "shipping": self.shipping,
            "adds_shipping_tax": self.adds_shipping_tax,
            "restock": self.restock,
            "cancels": self.cancels,
            **({"amounts": sorted(map(list, self.amounts.items()))} if self.amounts else {}),
            **{name: value for name in newer if (value := getattr(self, name))},
            **({} if override is None else {"restocks_unshipped": override}),
        }

    @classmethod
    def load(cls, stored: Mapping[str, Any]) -> ItemChoice:
        by_line = ("quantities", "returned", "unshipped", "amounts")
        return cls(**{**stored, **{name: dict(stored.get(name, ())) for name in by_line}})


def quantities_of(items: Iterable[Mapping[str, Any]], name: str = "quantity") -> dict[int, int]:
    """Add up a request's `line_items` by index."""
    counts: Counter[int] = Counter()
    for item in items:
        counts[item["index"]] += item.get(name, 0)
    return dict(+counts)


def require_lines(order: Order, indexes: Iterable[int]) -> None:
    """Raise `Invalid` if the order has no line with one of these indexes."""
    last = len(order.line_items) - 1
    for index in indexes:
        if not 0 <= index <= last:
            message = f"The order has no line with index {index}. Use 0 to {last}."
            raise Invalid(message, errors={"line_items": [message]})


def plan_item_refund(order: Order, choice: ItemChoice, *, is_made: bool = False) -> ItemRefund:
    """Price the chosen items. Units share what is left of their line, so the last one is exact.

    A refund that `is_made` already is never rejected, and takes whatever is left of its items.

    Raises:
        Invalid: the order has no such line.
        InvalidTransition: the choice is for unshipped units, and they have shipped.
        RefundExceedsCaptured: the units or the shipping are refunded, or being refunded.
    """
    require_lines(order, [*choice.quantities, *choice.amounts])
    if choice.cancels and parcels_of(order) and not is_made:
        raise _has_shipped(order, "cancelled", HAS_SHIPPED)
    account, lines = account_of(order), []
    left, exchanged = account.left, exchanged_names(order)
    step = currencies.get_currency(order.currency).step
    for units in units_of(order):
        wanted = units.refundable if choice.is_everything else choice.quantities.get(units.index, 0)
        if not is_made:
            _require_units(order, units, wanted, choice.unshipped.get(units.index, 0))
        if quantity := min(wanted, units.refundable):
            whole = left[units.index]
            if not is_exchanged(order, units.index):  # otherwise, each unit has become cheaper
                whole += account.goodwill[units.index]
            amount = min(_price(whole, quantity, units.refundable, step), left[units.index])
            lines.append(_line(units, quantity, amount, choice, exchanged.get(units.index)))
    if not is_made:
        _require_shipping(order, choice, account)
    refund = ItemRefund(
        id=secrets.token_hex(8),
        status=PENDING,
        refund="",
        lines=lines,
        shipping_amount=_shipping(choice, paid_amounts(order.checkout).shipping, left[-1], step),
        restock=choice.restock,
    )
    if choice.restocks_unshipped is not None:
        refund["restocks_unshipped"] = choice.restocks_unshipped
    if split := list(choice.split) or _split(order, choice, lines, None if is_made else left):
        refund["split"] = split
    if parts := chosen_parts(order, choice, account.shipping_left):
        refund["shipping_amount"], refund["shipping_parts"] = sum(parts), parts
    return refund


def amounts_left(order: Order) -> list[int]:
    """Return the amounts not yet refunded by item: for each line, and then for the shipping."""
    return account_of(order).left


def are_free(order: Order, choice: ItemChoice) -> bool:
    """Whether the choice has only units that cost nothing. This never changes for an order."""
    if choice.shipping or choice.amounts or choice.extra:
        return False
    free = {
        index for index, paid in enumerate(paid_amounts(order.checkout).lines) if not paid.total
    }
    return choice.quantities.keys() <= free if choice.quantities else order.is_free


def released_by(order: Order, captured: ItemChoice) -> ItemChoice:
    """Return the items that this capture omits. Raises `Invalid` if it exceeds the order.

    A capture's `amounts` are released from lines that stay on the order. Shipped units are never
    restocked.
    """
    require_lines(order, captured.quantities)
    omitted = {}
    for index, item in enumerate(order.line_items):
        wanted = captured.quantities.get(index, 0)
        if wanted > item["quantity"]:
            message = f"{item['quantity']} of {line_name(item)} can be captured, not {wanted}."
            raise Invalid(message, errors={"line_items": [message]})
        if wanted < item["quantity"]:
            omitted[index] = item["quantity"] - wanted
    paid, step = paid_amounts(order.checkout).shipping, currencies.get_currency(order.currency).step
    shipping = paid.total - _shipping(captured, paid, paid.total, step)
    pairs = zip(shipping_parts(order.checkout), chosen_parts(order, captured), strict=True)
    parts = [whole.total - part for whole, part in pairs]
    return ItemChoice(
        quantities=omitted,
        amounts=captured.amounts,
        shipping=sum(parts) if parts else shipping,
        shipping_parts=parts if any(parts) else [],
        restock=captured.restock and not order.parcels,
        restocks_unshipped=captured.restock if order.parcels else None,
        is_goodwill=True,
    )


def amount_to_capture(order: Order, items: ItemChoice, amount: int | None) -> int:
    """Return the price of the items, or a lower `amount`. Raises `Invalid`."""
    omitted, paid = released_by(order, items), paid_amounts(order.checkout).lines
    step = currencies.get_currency(order.currency).step
    released = omitted.shipping + sum(
        _price(paid[index].total, quantity, order.line_items[index]["quantity"], step)
        for index, quantity in omitted.quantities.items()
    )
    provider_step = amounts_of(order.payment_handler).step(order.currency)
    price = order.amount_total - prorate(released, 1, 1, provider_step)
    if not price:
        message = "These items cost nothing, so there is nothing to capture."
        raise Invalid(message, errors={"line_items": [message]})
    if amount is not None and amount > price:
        message = f"The amount must be at most the items' {format_amount(price, order.currency)}."
        raise Invalid(message, errors={"amount": [message]})
    return amount or price


def value_of(order: Order, refund: ItemRefund) -> int:
    """Return what the buyer paid for the items of a new refund, in steps that the provider takes.

    The running total is rounded and not each refund, so the refunds add up.
    """
    step = amounts_of(order.payment_handler).step(order.currency)
    before = order.amount_total - sum(amounts_left(order))
    return prorate(before + price_of(refund), 1, 1, step) - prorate(before, 1, 1, step)


def total_of(order: Order, choice: ItemChoice) -> int:
    """Return the price of the choice's units and shipping, plus its `amounts` and `extra`."""
    price = value_of(order, plan_item_refund(order, choice))
    return price + sum(choice.amounts.values()) + choice.extra


def amount_for_items(order: Order, choice: ItemChoice, amount: int | None) -> int | None:
    """Return the amount to refund for the items; None for all that is left.

    Earlier refunds by amount count towards the last items. A lower `amount` keeps a part, such as
    a restocking fee, and a higher one needs `is_goodwill`. Raises `Invalid` if `amount` does not
    fit the choice, and the errors of `plan_item_refund`.
    """
    refundable, value = order.amount_refundable, total_of(order, choice)
    if choice.is_everything:
        if amount is not None and amount < refundable:
            message = "To restock with a partial refund, name the items in line_items."
            raise Invalid(message, errors={"restock": [message]})
        return amount
    if choice.split and amount:
        return amount
    if not value:
        message = "The buyer paid nothing for these items, so there is nothing to refund."
        raise Invalid(message, errors={"line_items": [message]})
    if amount is not None and amount > value and not choice.is_goodwill:
        paid = format_amount(value, order.currency)
        message = f"The amount must be at most the {paid} that the buyer paid for these items."
        raise Invalid(message, errors={"amount": [message]})
    if choice.amounts and amount and amount + sum(choice.covers.values()) < min(value, refundable):
        message = "To refund less, lower the amount of a line instead of the total."
        raise Invalid(message, errors={"amount": [message]})
    # A mistyped extra amount must be rejected, and not lowered to all that is left.
    return amount or (value if choice.extra else min(value, refundable) or value)


def chosen_parts(order: Order, choice: ItemChoice, left: list[int] | None = None) -> list[int]:
    """Return the chosen amount of each of `shipping_parts`. By default, all of each is `left`."""
    paid, step = shipping_parts(order.checkout), currencies.get_currency(order.currency).step
    left = left or [part.total for part in paid]
    if choice.is_everything or not paid:
        return left
    if choice.shipping_parts:
        return [min(pair) for pair in zip(choice.shipping_parts, left, strict=True)]
    parts, wanted = [0] * len(paid), choice.shipping
    for index in range(-1, len(paid) - 1):
        if wanted > 0:
            whole = paid[index]
            parts[index] = _shipping(replace(choice, shipping=wanted), whole, left[index], step)
            price = whole.total - whole.tax * choice.adds_shipping_tax
            wanted -= prorate(left[index], price, whole.total, step)
    return parts


def _split(
    order: Order, choice: ItemChoice, lines: list[RefundedLine], left: list[int] | None
) -> list[int]:
    """Return each line's money if the choice has `amounts`. They must fit in what is `left`."""
    prices = Counter({line["index"]: line["amount"] for line in lines})
    names = held_names(order) if choice.amounts else []
    for index, amount in choice.amounts.items():
        if left:
            _require_amount(order, names[index], amount, left[index] - prices[index])
        prices[index] += amount
    return [prices[index] for index in range(len(order.line_items))] if choice.amounts else []


def _require_units(order: Order, units: Units, wanted: int, unshipped: int) -> None:
    if wanted > units.refundable:
        name = held_names(order)[units.index]
        raise _exceeds(order, f"{units.refundable} of {name} can be refunded, not {wanted}.")
    if unshipped > units.to_ship:
        name = line_name(order.line_items[units.index])
        violation = f"{units.to_ship} of {name} can be refunded as not shipped, not {unshipped}."
        raise _has_shipped(order, "refunded", violation)


def _require_shipping(order: Order, choice: ItemChoice, account: Account) -> None:
    names = [*(fee.name for fee in fees_of(order.checkout)), "the shipping"]
    parts = zip(names, choice.shipping_parts, account.shipping_left, strict=False)
    for name, wanted, left in (*parts, (names[-1], choice.shipping, account.left[-1])):
        _require_amount(order, name, wanted, left)


def _require_amount(order: Order, name: str, wanted: int, left: int) -> None:
    if wanted > left:
        limit, wanted_text = (format_amount(n, order.currency) for n in (left, wanted))
        raise _exceeds(order, f"{limit} of {name} can be refunded, not {wanted_text}.")


def _price(left: int, quantity: int, refundable: int, step: int) -> int:
    return left if quantity == refundable else min(prorate(left, quantity, refundable, step), left)


def _line(
    units: Units, quantity: int, amount: int, choice: ItemChoice, name: str | None
) -> RefundedLine:
    others = units.to_ship + units.returnable if choice.skips_bounced else 0
    repeated = max(min(quantity - others, units.bounced), 0)
    new, returned = quantity - repeated, choice.returned.get(units.index, 0)
    unshipped = min(new - min(returned, new, units.returnable), units.to_ship)
    line = RefundedLine(
        index=units.index, quantity=quantity, amount=amount, unshipped=unshipped, repeated=repeated
    )
    return {**line, "name": name} if name and quantity > unshipped else line


def _shipping(choice: ItemChoice, paid: Paid, left: int, step: int) -> int:
    if choice.is_everything:
        return left
    if not (choice.adds_shipping_tax and 0 < paid.tax < paid.total):
        return min(choice.shipping, left)
    net = paid.total - paid.tax
    is_last = choice.shipping >= prorate(left, net, paid.total, step)
    return left if is_last else min(prorate(choice.shipping, paid.total, net, step), left)


def _has_shipped(order: Order, action: str, violation: str) -> InvalidTransition:
    return InvalidTransition(
        f"The order cannot be {action}. {violation}",
        order=order,
        preconditions=[{"name": "not_shipped", "passed": False}],
        violations=[violation],
    )


def _exceeds(order: Order, violation: str) -> RefundExceedsCaptured:
    return RefundExceedsCaptured(
        f"The order cannot be refunded. {violation}",
        order=order,
        preconditions=[{"name": "items_are_left", "passed": False}],
        violations=[violation],
        amount_refundable=order.amount_refundable,
    )

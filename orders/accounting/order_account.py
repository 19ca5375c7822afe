"""Account for an order's units and amounts. Makes no query.

After a full refund, each line's parts add up to what the buyer paid for it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from operator import attrgetter

from orders import currencies
from orders.accounting.captured_shipping import shipping_shares
from orders.accounting.entered_refunds import entered_refunds, prices_of
from orders.accounting.fees import fees_of
from orders.accounting.order_units import Units, units_of
from orders.accounting.paid_amounts import Paid, less, paid_amounts, shipping_parts
from orders.accounting.refund_taxes import Remainder
from orders.accounting.split_refunds import OFFLINE, UNCAPTURED, RefundPart, SplitRefund
from orders.base.order_items import BOUNCED, ItemRefund, money_of
from orders.models import Order

BY_TIME = attrgetter("at", "reference")


@dataclass(frozen=True, slots=True, kw_only=True)
class Account:
    """Lists of amounts have an entry for each line, and then one for the shipping.

    `ordered` is what the buyer agreed to pay, and `left` the price of what is neither refunded by
    item nor released. `amount_unassigned` names no units, and is not known to be goodwill.
    `history` also has pending and bounced refunds, in the order in which they were described.
    `shipping_left` splits the last of `left` as `shipping_parts` does.
    `goodwill` was refunded on each line beyond the price of any units, and is not in `left`.
    The refunds in `unassigned` are not described.
    """

    lines: list[Units]
    ordered: list[Paid]
    left: list[int]
    goodwill: list[int]
    shipping_left: list[int]
    amount_unassigned: int
    uncaptured: SplitRefund | None
    history: list[SplitRefund]
    unassigned: list[SplitRefund]

    @property
    def refunds(self) -> list[SplitRefund]:
        return sorted((refund for refund in self.history if refund.counts), key=BY_TIME)

    @property
    def offline_refunds(self) -> list[SplitRefund]:
        return [refund for refund in self.refunds if refund.is_offline]

    @property
    def captured(self) -> list[Paid]:
        """The amounts charged, or the amounts to charge if nothing is captured yet."""
        return _less(self.ordered, [self.uncaptured] if self.uncaptured else [])

    @property
    def kept(self) -> list[Paid]:
        return _less(self.captured, self.refunds)

    @property
    def may_ship_unpaid(self) -> bool:
        """Whether the unassigned money could be the price of a unit that is still to ship."""
        prices = (self.unit_price(line.index) for line in self.lines if line.to_ship)
        return any(0 < price <= self.amount_unassigned for price in prices)

    @property
    def tax_captured(self) -> int:
        return sum(part.tax for part in self.captured)

    @property
    def has_free_units(self) -> bool:
        """Whether a unit that cost nothing can be taken off before it ships."""
        free = (line for line in self.lines if not self.ordered[line.index].total)
        return any(line.paid and line.refundable and line.to_ship for line in free)

    def unit_price(self, index: int) -> int:
        return self.ordered[index].total // self.lines[index].ordered


def account_of(order: Order, refunds: Sequence[SplitRefund] = ()) -> Account:
    """Return the account. Only `history`, `refunds`, `kept` and `unassigned` need the `refunds`."""
    ordered = paid_amounts(order.checkout).parts
    shipping, count = shipping_parts(order.checkout), len(ordered) - 1
    detailed = [*ordered[:-1], *shipping] if shipping else ordered
    left = [part.total for part in detailed]
    goodwill = [0] * count
    for entry in _entries(order):
        prices = prices_of(entry, count, left[count:])
        left = [amount - price for amount, price in zip(left, prices, strict=True)]
        for index, amount in enumerate(entry.get("split", ())):
            if amount > prices[index] and left[index] > 0:
                extra = min(amount - prices[index], left[index])
                goodwill[index] += extra
                left[index] -= extra
    uncaptured = _uncaptured(order)
    history = [*uncaptured, *refunds]
    history = history and list(_described(order, detailed, history))
    if shipping:
        history = [_with_fees_in_shipping(order, refund) for refund in history]
    return Account(
        lines=units_of(order),
        ordered=ordered,
        left=[*left[:count], sum(left[count:])],
        goodwill=goodwill,
        shipping_left=left[count:] if shipping else [],
        amount_unassigned=amount_unassigned(order),
        uncaptured=history[0] if uncaptured else None,
        history=history[len(uncaptured) :],
        unassigned=unassigned_of(order, refunds),
    )


def tax_captured(order: Order) -> int:
    """Return `Account.tax_captured`. Only a partial capture needs the rest of the account."""
    if _uncaptured(order):
        return account_of(order).tax_captured
    return sum(part.tax for part in paid_amounts(order.checkout).parts)


def uncaptured_reference(order: Order) -> str:
    return f"{UNCAPTURED}_{order.id}"


def _uncaptured(order: Order) -> list[SplitRefund]:
    if not 0 < order.amount_captured < order.amount_total:
        return []
    uncaptured = SplitRefund(
        id=UNCAPTURED,
        reference=uncaptured_reference(order),
        amount=order.amount_total - order.amount_captured,
        at=order.captured_at or order.created_at,
        message="Not captured",
    )
    return [uncaptured]


def _offline(order: Order) -> list[SplitRefund]:
    """Refunds paid another way are assigned as one amount."""
    if not (amount := order.amount_refunded_offline):
        return []
    return [SplitRefund(id=OFFLINE, reference=OFFLINE, amount=amount, at=order.updated_at)]


def _entries(order: Order) -> list[ItemRefund]:
    return [entry for entry in order.item_refunds or () if entry["status"] != BOUNCED]


def amount_unassigned(order: Order) -> int:
    """Return 0 after a full refund, which covers every item."""
    kept = order.amount_kept - order.amount_refunded_offline
    assigned = sum(map(money_of, _entries(order)))
    return max(order.amount_total - kept - assigned, 0) if kept > 0 else 0


def unassigned_of(order: Order, refunds: Sequence[SplitRefund]) -> list[SplitRefund]:
    """Return the refunds that make up the unassigned amount, oldest first.

    They can come to more after an over-capture, or a deduction that 0.4.0 did not record.
    """
    if not (total := amount_unassigned(order)):
        return []
    entries = _entries(order)
    online = sorted((refund for refund in refunds if not refund.is_offline), key=BY_TIME)
    covered: Counter[str] = Counter()
    for entry in entries:
        covered.update(entry.get("covers", {}))
    itemised = {name for entry in entries for name in (entry["id"], entry["refund"]) if name}
    result: list[SplitRefund] = []
    for refund in reversed([*_uncaptured(order), *online, *_offline(order)]):
        amount = min(refund.amount - covered[refund.reference], total)
        has_items = itemised & {refund.reference, refund.items_id}
        if amount > 0 and (refund.counts or refund.is_pending) and not has_items:
            result.insert(0, replace(refund, unassigned=amount))
            total -= amount
    return result


def _described(
    order: Order, ordered: list[Paid], refunds: list[SplitRefund]
) -> Iterator[SplitRefund]:
    """Read each refund's record, or else describe it from what the others have left.

    Releases up to 0.6.0 stored no records. They prorated, with refunds paid another way last.
    """
    entered, records = entered_refunds(order, refunds), order.refund_records or {}
    units = [item["quantity"] for item in order.line_items]
    step, count = currencies.get_currency(order.currency).step, len(units)
    assigned = Counter[int]()
    for cash in (entered[each.reference] for each in refunds if each.is_offline):
        for line in cash.named if cash.assigned else ():
            assigned[line.position] += line.amount
    left = Remainder(ordered, ordered, units + [0] * (len(ordered) - count), count, step, assigned)
    is_unrecorded = order.refund_records is None

    def loaded(refund: SplitRefund) -> SplitRefund:
        """Goodwill is taxed like money that is not assigned, so only items outdate a record."""
        own, capture = entered[refund.reference], entered[uncaptured_reference(order)]
        items = (entry for each in (capture, own) if each.named for entry in each.entries)
        basis = (refund.amount, order.amount_captured, *items)
        known = replace(refund, entries=tuple(own.entries), basis=basis)
        return known.load(records.get(refund.id), len(ordered))

    def turn(refund: SplitRefund) -> tuple[object, ...]:
        is_later = (not refund.parts, refund.is_pending, is_unrecorded and refund.is_offline)
        return refund.id != UNCAPTURED, is_later, BY_TIME(refund)

    for each in sorted(map(loaded, refunds), key=turn):
        refund, prorates = each, each.id == UNCAPTURED or (is_unrecorded and not each.is_pending)
        own = entered[refund.reference]
        if not refund.parts:
            refund = left.describe(refund, own, prorates=prorates)
        elif own.entries and not own.named:
            refund = replace(refund, lines=left.taxed(own.lines(refund.amount), refund.tax))
        if refund.id == UNCAPTURED:
            refund = _with_shipping_tax(order, ordered, refund)
        yield refund
        if refund.counts:
            left.take(refund.detailed_parts)


def _with_shipping_tax(order: Order, ordered: list[Paid], uncaptured: SplitRefund) -> SplitRefund:
    """Leave the captured shipping the tax of the captured goods, which can be more than it had."""
    if not any(entry.get("retaxes_shipping") for entry in order.item_refunds or ()):
        return uncaptured
    if not (shares := shipping_shares(order.checkout, _less(ordered, [uncaptured]))):
        return uncaptured
    *lines, shipping = uncaptured.parts
    shipping = replace(shipping, tax=ordered[-1].tax - sum(each.tax for each in shares.values()))
    return replace(uncaptured, parts=(*lines, shipping), shipping_shares=shares)


def _with_fees_in_shipping(order: Order, refund: SplitRefund) -> SplitRefund:
    names = [*(fee.name for fee in fees_of(order.checkout)), ""]
    lines, parts = refund.parts[: -len(names)], refund.parts[-len(names) :]
    shipping = RefundPart(
        amount=sum(part.amount for part in parts),
        tax=sum(part.tax for part in parts),
        parts=tuple(replace(part, fee=name) for part, name in zip(parts, names, strict=True)),
    )
    return replace(refund, parts=(*lines, shipping))


def _less(amounts: list[Paid], refunds: list[SplitRefund]) -> list[Paid]:
    for refund in refunds:
        amounts = less(amounts, (Paid(part.amount, part.tax) for part in refund.parts))
    return amounts

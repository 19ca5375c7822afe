"""The money that a store's staff have left owed, to the buyer or by them. Makes no query."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.currencies import get_currency, local_amount
from orders.models import Order

CANCELLED = gettext_noop("The shop has cancelled this order.")
ON_LINE = " on line "
# The part of Sarvex's own records in the store that no longer counts, as after a bounced refund.
BOUNCED = "bounced"
# Stands for the `surcharge` among the refunds in `matches`: goods were given instead of money.
SURCHARGE = "surcharge"


@dataclass(frozen=True, slots=True, kw_only=True)
class StoreChanges:
    """The store's copy as last read, kept in `Order.store_changes`.

    `entries` has the amount of each staff refund and of a lowered total, by a key, oldest first.
    `deducted` is their sum with Sarvex's own refunds in the store. `unlisted` was paid another way
    for something that the store does not show.

    Each entry has a part for each of its lines, under a `part_key`. A part's amount is shared
    between `matches`, by the reference of the refund that paid it, `unpaid`, and the `mistakes`
    that a manager declined to pay. `mistaken_units` has the units of those by line.

    `surcharge` is what staff added to the total, beyond what the shop has `collected` itself.
    """

    is_cancelled: bool = False
    entries: dict[str, int] = field(default_factory=dict)
    deducted: int = 0
    unlisted: int = 0
    matches: dict[str, dict[str, int]] = field(default_factory=dict)
    unpaid: dict[str, int] = field(default_factory=dict)
    is_cancelled_by_mistake: bool = False
    mistakes: dict[str, int] = field(default_factory=dict)
    mistaken_units: dict[int, int] = field(default_factory=dict)
    surcharge: int = 0
    collected: int = 0

    @classmethod
    def of(cls, order: Order) -> StoreChanges:
        values: dict[str, Any] = {
            name: dict(value) if isinstance(value, list) else value
            for name, value in (order.store_changes or {}).items()
        }
        return cls(**values)

    def dump(self) -> dict[str, Any] | None:
        """Mappings become lists, because PostgreSQL reorders an object's keys."""
        if not (self.is_cancelled or self.entries or self.surcharge or self.collected):
            return None
        return {
            name: [*map(list, value.items())] if isinstance(value, dict) else value
            for name, value in asdict(self).items()
        }

    def paid_by(self, reference: str) -> int:
        return sum(self.matches.get(reference, {}).values())

    @property
    def cancels_payment(self) -> bool:
        return self.is_cancelled and not self.is_cancelled_by_mistake

    def declined(self, amount: int, units: Mapping[int, int]) -> StoreChanges:
        """Mark the cancellation as a mistake, or else the parts that a request was for."""
        if self.cancels_payment:
            return replace(self, is_cancelled_by_mistake=True)
        parts = self._requested(amount, units)
        return replace(
            self,
            unpaid=dict(Counter(self.unpaid) - parts),
            mistakes=dict(Counter(self.mistakes) + parts),
            mistaken_units=dict(Counter(self.mistaken_units) + Counter(units)),
        )

    def paid(self, reference: str, amount: int, units: Mapping[int, int]) -> StoreChanges:
        """Match a payment to the parts that a request was for."""
        parts = self._requested(amount, units)
        matches = self.matches | {reference: dict(Counter(self.matches.get(reference)) + parts)}
        return replace(self, unpaid=dict(Counter(self.unpaid) - parts), matches=matches)

    def _requested(self, amount: int, units: Mapping[int, int]) -> Counter[str]:
        """Take the units' lines first, and the newest: older parts can have a pending refund."""
        parts, newest_first = Counter[str](), reversed(self.unpaid)
        for key in sorted(
            newest_first, key=lambda key: (key == BOUNCED, line_of(key) not in units)
        ):
            parts[key] = min(amount - parts.total(), self.unpaid[key])
        return parts


def part_key(entry: str, index: int) -> str:
    """The index after the last line is that of the shipping and fees."""
    return f"{entry}{ON_LINE}{index}"


def entry_of(key: str) -> str:
    return key.partition(ON_LINE)[0]


def line_of(key: str) -> int | None:
    return int(index) if (index := key.partition(ON_LINE)[2]) else None


def on_line(parts: Mapping[str, int], index: int) -> int:
    return sum(amount for key, amount in parts.items() if line_of(key) == index)


def rounding_of(currency: str, lines: int) -> int:
    """Return how far a store's sum of that many lines, with shipping, can be from Sarvex's."""
    return get_currency(currency).step * (lines + 2)


def amount_charged(order: Order) -> int:
    """Return the amount that is authorised, or is paid and not on its way back to the buyer."""
    if order.payment_status == Order.Payment.AUTHORIZED:
        return order.amount_total
    return 0 if order.capture_failed else max(order.amount_kept - order.amount_refunded_offline, 0)


def amount_unlisted(order: Order) -> int:
    """Return the money that was paid another way and that the store does not show."""
    changes = StoreChanges.of(order)
    return changes.unlisted if changes.entries else order.amount_refunded_offline


def amount_unpaid(order: Order, *, covered: int = 0) -> int:
    """Return the amount that the store has taken off and the buyer still pays, less `covered`."""
    if not order.store_changes:
        return 0
    changes, charged = StoreChanges.of(order), max(amount_charged(order) - covered, 0)
    if changes.cancels_payment:
        return charged
    not_owed = sum(changes.mistakes.values()) + changes.paid_by(SURCHARGE)
    excess = changes.deducted + changes.unlisted - not_owed - max(order.amount_total - charged, 0)
    unpaid = min(excess, sum(changes.entries.values()) - not_owed, charged)
    is_rounding = unpaid <= rounding_of(order.currency, len(order.line_items))
    return 0 if is_rounding and unpaid not in changes.entries.values() else unpaid


def amount_due(order: Order) -> int:
    """Return what the buyer owes for the staff's additions. Sarvex never collects it."""
    if not order.store_changes or order.status in (Order.Status.CANCELLED, Order.Status.REFUNDED):
        return 0
    changes = StoreChanges.of(order)
    return 0 if changes.is_cancelled else max(changes.surcharge - changes.paid_by(SURCHARGE), 0)


def is_cancelled_in_store(order: Order) -> bool:
    """Whether staff have cancelled the order, or taken everything off it before it shipped."""
    if not order.store_changes:
        return False
    is_emptied = order.status in Order.UNSHIPPED and 0 < amount_charged(order) == amount_unpaid(
        order
    )
    return is_emptied or StoreChanges.of(order).is_cancelled


def store_notice(order: Order) -> str:
    """Describe the changes for the buyer, whom the shop may have paid another way."""
    if not order.store_changes:
        return ""
    unpaid = amount_unpaid(order, covered=order.amount_disputed)
    money = {"amount": local_amount(unpaid, order.currency)}
    if is_cancelled_in_store(order):
        change = _(CANCELLED)
        unsent = (
            _("A refund of %(amount)s has not been sent to the original payment method.") % money
        )
    elif unpaid:
        change = _("The shop has taken %(amount)s off this order.") % money
        unsent = _("That refund has not been sent to the original payment method.")
    else:
        return ""
    return f"{change} {unsent}" if unpaid and order.amount_captured else change

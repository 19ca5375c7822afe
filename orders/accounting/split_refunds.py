"""A refund's description, and the JSON in which its order stores it."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import datetime
from operator import attrgetter
from typing import Any, NamedTuple

from orders.accounting.captured_shipping import Shares

UNCAPTURED, OFFLINE = "uncaptured", "offline"
UNITS, MONEY_OFF, SHIPPING = "units", "money_off", "shipping"
GOODWILL, UNASSIGNED, DEDUCTED = "goodwill", "unassigned", "deducted"


class RefundLine(NamedTuple):
    """What some of a refund was for, as it was entered. `amount` includes `tax`.

    `position` counts the order's lines, any fees and the shipping option. `name` is that of an
    exchanged product. `DEDUCTED` is negative: a fee, or money that went back earlier.
    """

    kind: str
    amount: int
    tax: int = 0
    position: int = -1
    quantity: int = 0
    name: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class RefundPart:
    """A refund's effect on one line, or on the shipping. `amount` includes `tax`.

    `goodwill` is the line's share of the money that names no items, which is taxed like the line.
    A later refund can take it back, so every amount can be negative.
    The shipping of an order with fees has `parts`: each `fee` by name, and then the option.
    """

    amount: int
    tax: int
    quantity: int = 0
    restocked: int = 0
    goodwill: int = field(default=0, compare=False)
    goodwill_tax: int = field(default=0, compare=False)
    fee: str = ""
    parts: tuple[RefundPart, ...] = ()


NO_PART = RefundPart(amount=0, tax=0)


@dataclass(frozen=True, slots=True, kw_only=True)
class SplitRefund:
    """Money that went back to the buyer, or was never captured.

    `reference` is the `root_id` of Sarvex's refund, or else the provider's id. `id` is that of its
    row, or `UNCAPTURED`. A refund that `is_offline` has its position in both. A refund `counts` if
    it is in the order's `amount_refunded` or `amount_refunded_offline`.

    `account_of` sets the fields from `entries` on. The `lines` add up to `amount`, or are empty.
    So do the `parts`, one for each line and then the shipping, up to the order's total.
    """

    reference: str
    amount: int
    at: datetime
    id: str = ""
    provider_id: str = ""
    message: str = ""  # for the buyer
    counts: bool = True
    is_pending: bool = False
    is_offline: bool = False
    is_lost: bool = False  # a restore lost its operation, and so its items
    items_id: str = ""
    request_id: str = ""  # of the approved `RefundRequest`
    entries: tuple[str, ...] = ()  # the ids of the `item_refunds` that it pays
    basis: tuple[object, ...] = ()  # what its record is valid for
    lines: tuple[RefundLine, ...] = ()
    parts: tuple[RefundPart, ...] = ()
    # Once it is stored: the fields of each `Rate`, and then those of its `Taxed`.
    rates: list[list[Any]] | None = None
    unassigned: int = 0
    # For uncaptured money: the rates of the remaining shipping, if they are not the quote's.
    shipping_shares: Shares = field(default_factory=dict)

    @property
    def tax(self) -> int:
        return sum(part.tax for part in self.parts)

    @property
    def detailed_parts(self) -> list[RefundPart]:
        """The `parts`, with each fee and the shipping option in place of their sum."""
        return [each for part in self.parts for each in part.parts or [part]]

    def dump(self) -> dict[str, Any]:
        parts = enumerate(map(attrgetter(*_STORED), self.detailed_parts))
        return {
            "basis": list(self.basis),
            "lines": [list(line) for line in self.lines],
            "parts": {str(at): list(values) for at, values in parts if any(values)},
            "rates": self.rates,
        }

    def load(self, record: dict[str, Any] | None, size: int) -> SplitRefund:
        """Read `size` parts. Ignore a record from before an assignment or a corrected amount."""
        if not record or record["basis"] != list(self.basis):
            return self
        parts = [NO_PART] * size
        for at, values in record["parts"].items():
            parts[int(at)] = RefundPart(**dict(zip(_STORED, values, strict=True)))
        return replace(self, lines=lines_in(record), parts=tuple(parts), rates=record["rates"])


_STORED = ("amount", "tax", "quantity", "restocked", "goodwill", "goodwill_tax")


def offline_id(position: int) -> str:
    """`position` counts the order's refunds paid another way from 1."""
    return f"{OFFLINE}_{position:04}"


def lines_in(record: dict[str, Any]) -> tuple[RefundLine, ...]:
    return tuple(map(RefundLine._make, record["lines"]))

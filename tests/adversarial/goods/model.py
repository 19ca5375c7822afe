"""A reference model of an order, unit by unit. Imports nothing from Sarvex."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

# Prices include VAT. An order has one line for each product, in this order.
PRICES = {"BEANS": 1500, "MUG": 900, "SAMPLE": 0}
RATES = {"BEANS": 7, "MUG": 19, "SAMPLE": 7}
# A mug can be exchanged for the other colour.
COLOURS = {"MUG": "MUG-BLUE", "MUG-BLUE": "MUG"}
SHIPPING, STOCK, PERCENT_OFF = 480, 100, 10
PENDING, SUCCEEDED, FAILED = "pending", "succeeded", "failed"


def vat_in(amount, rate):
    return amount * rate / (100 + rate)


def price_of(units):
    return sum(unit.price for unit in units)


def cheapest(units):
    return min((unit.price for unit in units if unit.price), default=float("inf"))


def counts(units):
    return Counter(unit.sku for unit in units)


@dataclass(eq=False)
class Unit:
    """`sku` names its line, and `product` is what was last taken from the shelf for it."""

    sku: str
    product: str
    price: int
    parcel: int | None = None
    is_removed: bool = False  # it stays off the order if its refund bounces
    is_restocked: bool = False

    @property
    def is_shipped(self):
        return self.parcel is not None


@dataclass(eq=False)
class Money:
    """A refund from the "api", the "dashboard" or in "cash", or an "uncaptured" amount."""

    source: str
    amount: int
    reference: str
    status: str = SUCCEEDED
    left_after: int = 0  # still refundable; with little left, goodwill limits an item's tax
    is_waived: bool = False
    is_recent: bool = True
    follows_failure: bool = False
    may_repay: frozenset = frozenset()  # the SKUs whose refund had failed before


@dataclass(eq=False)
class Purpose:
    """The purpose of an amount. `amounts` is by line. Without any or shipping, it is goodwill."""

    units: list[Unit] = field(default_factory=list)
    shipping: int = 0
    restock: bool = False
    refund: Money | None = None
    assigned: dict[Money, int] = field(default_factory=dict)
    amounts: Counter = field(default_factory=Counter)
    is_entered: bool = False  # with its cash refund

    @property
    def price(self):
        return self.amounts.total() + self.shipping

    @property
    def shares(self):
        shares = self.assigned | ({self.refund: self.refund.amount} if self.refund else {})
        return {money: share for money, share in shares.items() if money.status != FAILED}

    @property
    def status(self):
        statuses = {money.status for money in ([self.refund] if self.refund else self.assigned)}
        return next((status for status in (FAILED, PENDING) if status in statuses), SUCCEEDED)

    @property
    def is_release(self):
        return not self.refund and [money.source for money in self.assigned] == ["uncaptured"]

    @property
    def is_uncaptured(self):
        return any(money.source == "uncaptured" and n for money, n in self.assigned.items())


class Order:
    def __init__(self, quantities, *, has_code, street):
        percent = 100 - PERCENT_OFF * has_code
        skus = Counter(quantities).elements()
        self.units = [Unit(sku, sku, PRICES[sku] * percent // 100) for sku in skus]
        self.has_code, self.street = has_code, street
        self.total, self.captured = price_of(self.units) + SHIPPING, 0
        self.money: list[Money] = []
        self.purposes: list[Purpose] = []
        self.parcels = 0
        self.replaced: list[Unit] = []  # the first copies of units that were sent again
        self.exchanged, self.resent = Counter(), Counter()
        self.is_voided = self.is_cancelled = self.was_all_refunded = self.was_repaid = False

    def purpose(self, units, shipping=0, *, restock=False):
        """Price the units. Money off their line comes off its last unit."""
        amounts = Counter()
        for sku, count in counts(units).items():
            is_last = count == counts(self.unrefunded)[sku]
            price = price_of(unit for unit in units if unit.sku == sku)
            amounts[sku] = self.left(sku) if is_last else min(price, self.left(sku))
        return Purpose(units, shipping, restock, amounts=amounts)

    def left(self, sku):
        refunded = sum(purpose.amounts[sku] for purpose in self.having(PENDING, SUCCEEDED))
        return price_of(unit for unit in self.units if unit.sku == sku) - refunded

    def pack(self, units):
        for unit in units:
            unit.parcel = self.parcels
        self.parcels += 1

    def record(self, *purposes):
        """Add purposes, and apply the current status of every refund."""
        self.purposes += purposes
        for purpose in self.having(SUCCEEDED):
            for unit in purpose.units:
                unit.is_restocked |= purpose.restock and not unit.is_removed
                unit.is_removed = True
        self.was_all_refunded |= self.is_all_refunded
        self.was_repaid |= 0 < self.captured == self.amount(SUCCEEDED) + self.cash

    def void(self):
        self.is_voided = True
        for unit in self.units:
            unit.is_removed = unit.is_restocked = True

    def having(self, *statuses):
        return [purpose for purpose in self.purposes if purpose.status in statuses]

    def units_in(self, *statuses):
        return [unit for purpose in self.having(*statuses) for unit in purpose.units]

    def refunds(self, status):
        return [
            movement
            for movement in self.money
            if movement.status == status and movement.source in ("api", "dashboard")
        ]

    def amount(self, status):
        return sum(refund.amount for refund in self.refunds(status))

    @property
    def cash(self):
        return sum(money.amount for money in self.money if money.source == "cash")

    @property
    def refundable(self):
        return self.captured - self.amount(SUCCEEDED) - self.amount(PENDING) - self.cash

    @property
    def is_all_refunded(self):
        return 0 < self.captured == self.amount(SUCCEEDED)

    @property
    def unassigned(self):
        """The part of each amount that has no purpose. A full refund is for everything."""
        left = Counter({money: money.amount for money in self.money if money.status != FAILED})
        for purpose in self.having(PENDING, SUCCEEDED):
            left -= Counter(purpose.shares)
        return left if self.refundable else Counter()

    @property
    def shipped(self):
        return [unit for unit in self.units if unit.is_shipped]

    @property
    def released(self):
        if self.is_voided:
            return self.units
        return [unit for purpose in self.purposes if purpose.is_release for unit in purpose.units]

    @property
    def refunded(self):
        units = self.units if self.is_all_refunded else self.units_in(SUCCEEDED)
        return [unit for unit in units if unit not in self.released]

    @property
    def unrefunded(self):
        """In the order in which a refund takes them: bounced, unshipped, came back, the others."""
        units = [unit for unit in self.units if unit not in self.units_in(PENDING, SUCCEEDED)]
        return sorted(
            units,
            key=lambda unit: (
                not unit.is_removed,
                unit.is_shipped,
                not unit.is_restocked,
                unit.product,
            ),
        )

    @property
    def to_ship(self):
        return [unit for unit in self.unrefunded if not (unit.is_shipped or unit.is_removed)]

    @property
    def with_buyer(self):
        return [unit for unit in self.unrefunded if unit.is_shipped and not unit.is_removed]

    @property
    def returned(self):
        return counts(self.shipped) - counts(self.with_buyer)

    @property
    def cancelled(self):
        return counts(self.units) - counts(self.shipped) - counts(self.to_ship)

    @property
    def shipping_left(self):
        return SHIPPING - sum(purpose.shipping for purpose in self.having(PENDING, SUCCEEDED))

    @property
    def is_open(self):
        """Whether a further parcel can follow."""
        is_left = any(not (unit.is_shipped or unit.is_removed) for unit in self.units)
        return is_left and not self.was_all_refunded

    @property
    def uses_code(self):
        return self.has_code and ((self.is_open and not self.was_repaid) or bool(self.shipped))

    def deductions(self, price, *sources):
        """Return the unassigned money that can count towards a price, oldest first."""
        shares = {}
        for money, amount in self.unassigned.items():
            if money.source in sources and (share := min(amount, price - sum(shares.values()))):
                shares[money] = share
        return shares

    def has_refunded(self, amount, skus):
        """Whether this amount went back this month, other than by item for other lines."""
        others = [
            purpose.refund
            for purpose in self.purposes
            if skus
            and purpose.refund
            and purpose.refund.source == "api"
            and not any(purpose.amounts[sku] for sku in skus)
        ]
        return any(
            money.amount == amount and money.status != FAILED and money not in others
            for money in self.money
            if money.source != "uncaptured" and money.is_recent
        )

    def may_be_unpaid(self, units):
        return self.unassigned.total() >= cheapest(units)

    def may_be_repaid(self, units):
        """Whether unassigned refunds can have been for the units."""
        unassigned = self.unassigned.items()
        refunded = sum(amount for money, amount in unassigned if money.source != "uncaptured")
        skus = {unit.sku for unit in units if unit.price}
        return refunded >= cheapest(units) or any(money.may_repay & skus for money, _ in unassigned)

    def minimum_owed_for(self, failed):
        """A failed refund of units, less all later money that is not known to be for others."""
        skus, later = failed.amounts.keys(), self.money[self.money.index(failed.refund) + 1 :]
        repaid = Counter({money: money.amount for money in later if money.status != FAILED})
        for purpose in self.having(PENDING, SUCCEEDED):
            if not (purpose.amounts.keys() & skus or (purpose.shipping and failed.shipping)):
                repaid -= Counter(purpose.shares)
        return min(failed.refund.amount - repaid.total(), self.refundable)

    @property
    def off_the_shelf(self):
        return [unit for unit in self.units + self.replaced if not unit.is_restocked]

    @property
    def mixed_lines(self):
        """The lines whose shipped units differ, after an exchange or because some came back."""
        came_back = (unit for unit in self.shipped if unit.is_restocked and not unit.is_removed)
        return set(counts(came_back) + self.exchanged)

    def can_identify(self, units):
        """Whether their quantities say which of the shipped units are meant."""
        lost = (u for u in self.off_the_shelf if u.is_shipped and u not in self.with_buyer)
        doubtful = counts(lost) + counts(self.units_in(PENDING))
        return not self.mixed_lines & counts(units).keys() & doubtful.keys()

    def vat_range(self, rate, refunds=()):
        """Return the minimum and maximum VAT charged at a rate, net of the refunds.

        Shipping is taxed like the captured goods. Money that names no units can have either rate.
        """

        def vat_of(amounts):
            return vat_in(sum(amount for sku, amount in amounts if RATES[sku] == rate), rate)

        money = [
            *(movement for movement in self.money if movement.source == "uncaptured"),
            *refunds,
        ]
        average = vat_of((unit.sku, unit.price) for unit in self.units) / price_of(self.units)
        vat, unnamed = self.total * average, sum(movement.amount for movement in money)
        if unnamed == self.total or not self.captured:
            return 0, 0
        rounding, shipping_rate = 2 + len(money), average
        if releases := [each for each in self.purposes if each.is_uncaptured]:
            goods = Counter(
                {sku: price_of(u for u in self.units if u.sku == sku) for sku in PRICES}
            )
            goods.subtract(sum((each.amounts for each in releases), Counter()))
            shipping = SHIPPING - sum(each.shipping for each in releases)
            is_itemised = all(each.is_release for each in releases) and goods.total()
            if is_itemised and goods.total() + shipping == self.captured:
                shipping_rate = vat_of(goods.items()) / goods.total()
                vat += shipping * (shipping_rate - average)
            else:  # it is not known which goods were captured
                rounding += vat_in(SHIPPING, rate)
        for purpose in self.having(SUCCEEDED):
            if paid := min(
                sum(purpose.shares.get(movement, 0) for movement in money), purpose.price
            ):
                on_shipping = average if purpose.is_release else shipping_rate
                in_full = vat_of(purpose.amounts.items()) + purpose.shipping * on_shipping
                vat -= in_full * paid / purpose.price
                unnamed -= paid
        return vat - vat_in(unnamed, rate) - rounding, vat + rounding

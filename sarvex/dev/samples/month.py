"""Plan a month of sales. The same end date always gives the same plan."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from random import Random
from typing import Any

from sarvex.dev.demos.demo_buyers import BUDGET_BUYER, NAMES
from sarvex.dev.demos.demo_catalogue import CATALOGUE, DETAILS

DAYS = 30
LAST_NUMBER = 1000  # the merchant's own sequence starts at 1001
BUDGET_DAYS = (22, 15, 8, 1)  # days before the end; the first purchase grants the budget
CARDS = ("pm_card_visa", "pm_card_mastercard", "pm_card_amex", "pm_sandbox_apple_pay")
ITEMS = {
    sku: {"sku": sku, "name": name, "unit_amount": price}
    for sku, name, price, _ in CATALOGUE
    if DETAILS[sku].get("requires_shipping", True)
}


@dataclass(frozen=True, kw_only=True)
class Sale:
    at: datetime
    buyer: str
    line_items: list[dict[str, Any]]
    card: str = CARDS[0]
    number: int = 0
    retries: int = 0
    is_declined_first: bool = False
    is_refunded: bool = False

    @property
    def total(self) -> int:
        return sum(item["quantity"] * item["unit_amount"] for item in self.line_items)


def plan_month(end: datetime) -> list[Sale]:
    """Return the sales before the midnight `end`, oldest first."""
    random = Random(7)  # noqa: S311
    buyers = random.sample(NAMES, 60)
    sales: list[Sale] = []
    for age in range(DAYS, 0, -1):
        day = end - timedelta(days=age)
        for _ in range(random.randint(1, 3) + (age < DAYS / 2)):
            skus = random.sample(list(ITEMS), random.choice((1, 2, 2, 3)))
            sale = Sale(
                at=day + timedelta(hours=random.uniform(7, 17)),
                buyer=buyers[len(sales) % len(buyers)],
                line_items=[ITEMS[sku] | {"quantity": random.choice((1, 1, 1, 2))} for sku in skus],
                card=random.choice(CARDS),
                retries=random.choice((0, 0, 1, 2, 4)),
                is_declined_first=len(sales) % 20 == 9,
                is_refunded=len(sales) % 16 == 5 and age > 4,
            )
            sales.append(sale)
        if age in BUDGET_DAYS:
            coffee = [ITEMS["BEANS"] | {"quantity": 1}]
            sales.append(Sale(at=day + timedelta(hours=9), buyer=BUDGET_BUYER, line_items=coffee))
    sales.sort(key=lambda sale: sale.at)
    first = LAST_NUMBER + 1 - len(sales)
    return [replace(sale, number=number) for number, sale in enumerate(sales, first)]

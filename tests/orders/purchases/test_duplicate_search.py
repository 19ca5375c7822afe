"""The hold, the order page and the scan find the duplicates that a pairwise model finds."""

from __future__ import annotations

from datetime import datetime, timedelta
from itertools import combinations
from random import Random
from typing import Any

import pytest
from django.utils import timezone

from orders.anomalies import matching_orders
from orders.anomalies.anomalies import anomalies
from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.anomalies.confirm_repeat import confirm_repeat
from orders.anomalies.likely_duplicates import unresolved_duplicates
from orders.models import AnomalyRun, Merchant, Order
from orders.purchases.verdicts import INCONCLUSIVE, LIKELY_DUPLICATES, NO_DUPLICATES, buyer_verdict
from tests.orders.models.rows import a_checkout, a_merchant, an_order

pytestmark = pytest.mark.slow

PHONE = "07700 900123"


def place(
    merchant: Merchant,
    at: datetime,
    *,
    sku: str = "TEE",
    street: str = "",
    repeat_of: str = "",
    **fields: Any,
) -> Order:
    cart = {
        "created_at": at,
        "line_items": [{"sku": sku, "name": sku, "quantity": 1, "unit_amount": 3500}],
        "shipping_address": {"line1": street, "country": "GB"} if street else None,
    }
    checkout = a_checkout(merchant=merchant, repeat_of=repeat_of, **cart)
    return an_order(checkout=checkout, **cart, **fields)


def random_orders(merchant: Merchant, random: Random) -> list[Order]:
    """Place two days of orders, oldest first, by a few buyers who share some of their details."""
    now, orders = timezone.now(), []
    for minutes in sorted(random.sample(range(1, 48 * 60), 70), reverse=True):
        buyer = {
            "email": random.choice(["", "zoe@example.com", "zoe@example.com", "max@example.com"]),
            "name": random.choice(["Zoe Smith", "Max Jones"]),
            "phone": random.choice(["", PHONE]),
        }
        order = place(
            merchant,
            now - timedelta(minutes=minutes),
            buyer={name: value for name, value in buyer.items() if value},
            sku=random.choice(["TEE", "TEE", "MUG"]),
            street=random.choice(["", *(f"{number} Elm Road" for number in range(1, 8))]),
            repeat_of=random.choice(["", "", "", "cs_earlier"]),
            amount_captured=0,
            amount_total=random.choice([3500, 3500, 3500, 3600]),
        )
        if random.random() < 0.15:
            Order.objects.filter(id=order.id).update(status="cancelled", payment_status="voided")
        orders.append(Order.objects.get(id=order.id))
    return orders


def repeats(later: Order, earlier: Order) -> bool:
    """The documented rule, for orders without a card or a delivery."""

    def shares(name: str) -> bool:
        return name in later.buyer and later.buyer[name] == earlier.buyer.get(name)

    streets = {(order.shipping_address or {}).get("line1") for order in (later, earlier)}
    emails = {order.buyer.get("email") for order in (later, earlier)} - {None}
    is_same_buyer = (
        shares("email")
        or (shares("phone") and len(emails) < 2)
        or (shares("name") and len(streets) == 1 and None not in streets)
    )
    return (
        is_same_buyer
        and len(streets - {None}) < 2
        and (later.line_items, later.amount_total) == (earlier.line_items, earlier.amount_total)
        and later.created_at - earlier.created_at < timedelta(hours=24)
        and "cancelled" not in (later.status, earlier.status)
        and not later.checkout.repeat_of
    )


def listed(merchant: Merchant, *, scanned_at: datetime | None = None) -> dict[str, str]:
    """Return the earlier order of each anomaly: of the whole week, or those after a scan."""
    AnomalyRun.objects.filter(kind=LIKELY_DUPLICATE).delete()
    if scanned_at:
        AnomalyRun.objects.create(kind=LIKELY_DUPLICATE, began_at=scanned_at)
    found = anomalies(merchant.id, now=timezone.now(), kinds=(LIKELY_DUPLICATE,))
    return {anomaly.order_ids[1]: anomaly.order_ids[0] for anomaly in found}


@pytest.mark.sample("1")
@pytest.mark.parametrize("seed", range(3))
def test_every_entry_point_agrees_with_the_model(seed: int, monkeypatch) -> None:
    merchant = a_merchant()
    orders = random_orders(merchant, Random(seed))
    pairs = [(first, second) for first, second in combinations(orders, 2) if repeats(second, first)]
    latest = {second.id: first.id for first, second in pairs}
    twins: dict[str, list[Order]] = {}
    for first, second in pairs:
        twins.setdefault(first.id, []).append(second)
        twins.setdefault(second.id, []).append(first)
    active = [order for order in orders if order.status != "cancelled"]
    assert 10 < len(twins) < len(active)

    assert listed(merchant) == latest
    assert listed(merchant, scanned_at=orders[-20].created_at + timedelta(seconds=30)) == {
        order.id: latest[order.id] for order in orders[-20:] if order.id in latest
    }
    assert unresolved_duplicates(orders) == twins
    for order in active:
        assert unresolved_duplicates([order]).get(order.id) == twins.get(order.id)
        verdict = buyer_verdict(order)
        assert (verdict.verdict == LIKELY_DUPLICATES) == (order.id in twins)
        assert [o for o in verdict.similar if o in active] == twins.get(order.id, [])

    # With a low cap, the page admits each duplicate that the hold misses.
    monkeypatch.setattr(matching_orders, "MAX_NEIGHBOURS", 2)
    held = unresolved_duplicates(orders)
    assert held.keys() == {order.id for order in orders if unresolved_duplicates([order])}
    assert held.keys() <= twins.keys()
    for order in active:
        if order.id in twins:
            expected = {LIKELY_DUPLICATES} if order.id in held else {INCONCLUSIVE}
            assert buyer_verdict(order).verdict in expected


BUYER = {"email": "zoe@example.com", "phone": PHONE}
UNRELATED = {
    "other items": lambda n: {"sku": f"SKU-{n}"},
    "other prices": lambda n: {"amount_total": 4000 + n},
    "gifts": lambda n: {"street": f"{n + 2} Oak Lane"},
    "colleagues": lambda n: {
        "buyer": BUYER | {"email": f"{n}@example.com"},
        "street": "9 Mill Way",
    },
}


@pytest.mark.sample("other prices")
@pytest.mark.parametrize("between", UNRELATED)
def test_a_busy_buyers_other_orders_do_not_hide_a_duplicate(between: str, monkeypatch) -> None:
    monkeypatch.setattr(matching_orders, "MAX_NEIGHBOURS", 2)
    merchant, start = a_merchant(), timezone.now() - timedelta(hours=10)
    changes = [{"buyer": {"phone": PHONE}}, *map(UNRELATED[between], range(8)), {}]
    first, *_, last = (
        place(merchant, start + timedelta(hours=n), **{"buyer": BUYER, "street": "1 Elm Rd"} | each)
        for n, each in enumerate(changes)
    )

    assert listed(merchant) == listed(merchant, scanned_at=last.created_at) == {last.id: first.id}
    for order, twin in ((first, last), (last, first)):
        assert unresolved_duplicates([order]) == {order.id: [twin]}
        assert buyer_verdict(order).similar == [twin]


def test_dismissing_the_nearest_duplicate_keeps_the_hold_for_another(monkeypatch) -> None:
    monkeypatch.setattr(matching_orders, "MAX_NEIGHBOURS", 2)
    merchant, now = a_merchant(), timezone.now()
    first, *_, nearest, last = (
        place(merchant, now - timedelta(hours=9 - n), buyer=BUYER, street=f"{number} Elm Road")
        for n, number in enumerate([1, 2, 3, 4, 1, 1])
    )

    confirm_repeat(nearest.checkout, last.checkout, reason="A gift", actor="staff:x", now=now)

    assert unresolved_duplicates([last]) == {last.id: [first]}
    assert buyer_verdict(last).verdict == LIKELY_DUPLICATES


@pytest.mark.parametrize(("gifts", "verdict"), [(2, NO_DUPLICATES), (3, INCONCLUSIVE)])
def test_the_page_admits_that_it_compared_only_some_orders(gifts, verdict, monkeypatch) -> None:
    monkeypatch.setattr(matching_orders, "MAX_NEIGHBOURS", 2)
    merchant, now = a_merchant(), timezone.now()
    orders = [place(merchant, now, buyer=BUYER, street=f"{n + 1} Elm Road") for n in range(gifts)]

    assert buyer_verdict(orders[0]).verdict == verdict

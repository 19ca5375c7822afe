"""Likely duplicates: matching buyers, and the warnings on both orders."""

from __future__ import annotations

from typing import Any

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from orders.anomalies.anomalies import anomalies
from orders.anomalies.confirm_repeat import confirm_repeat
from orders.anomalies.likely_duplicates import unresolved_duplicates
from orders.anomalies.matching_orders import Matches, find
from orders.models import Order
from orders.purchases.charged_twice import DoubleChargeResult, was_charged_twice
from orders.purchases.purchases import purchases_of
from orders.sandbox.client import SandboxControl
from tests.orders.purchases.histories import History
from tests.orders.ui.purchases.test_purchase_page import charge_verdict, headline
from tests.support.shops.shop import TEE, Shop
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

VISA, MASTERCARD = "pm_card_visa", "pm_card_mastercard"
CAP = {"sku": "CAP", "name": "Cap", "quantity": 1, "unit_amount": 900}


def buyer_fields(street: str = "", card: str = VISA, **buyer: str) -> dict[str, Any]:
    address = {"line1": street, "country": "GB"} if street else None
    return {"pm": card, **({"buyer": buyer} if buyer else {}), "shipping_address": address}


ZOE = buyer_fields("1 High St", name="Zoe Smith")
SAME = {
    "name, card and street": (ZOE, ZOE),
    "spelling": (ZOE, buyer_fields("1  HIGH ST.", MASTERCARD, name=" zoë  SMITH")),
    "one email": (ZOE, buyer_fields("1 High St", name="Zoe Smith", email="zoe@example.com")),
    "name and card": (buyer_fields(name="山田 太郎"), buyer_fields(name="山田太郎")),
    "phone": (
        buyer_fields(phone="+44 7700 900123"),
        buyer_fields("", MASTERCARD, phone="07700 900-123"),
    ),
    "street and card": (buyer_fields("1 High St"), buyer_fields("1 high st")),
    "order of items": (ZOE | {"line_items": [TEE, CAP]}, ZOE | {"line_items": [CAP, TEE]}),
}
DIFFERENT = {
    "anonymous": (buyer_fields(), buyer_fields()),
    "card only": (buyer_fields(name="山田"), buyer_fields(name="鈴木")),
    "name only": (ZOE, buyer_fields("2 Low Rd", MASTERCARD, name="Zoe Smith")),
    "street only": (buyer_fields("1 High St"), buyer_fields("1 High St", MASTERCARD)),
    "neighbours": (ZOE, buyer_fields("1 High St", name="Max Jones")),
    "placeholder phone": (buyer_fields(phone="000 0000 0000"), buyer_fields(phone="000 0000 0000")),
    "shared phone": tuple(
        buyer_fields(phone="07700 900123", email=f"{n}@example.com") for n in "ab"
    ),
    "other items": (ZOE, ZOE | {"line_items": [TEE | {"sku": "TEE-L"}]}),
}


def buy(shop: Shop, purchase: dict[str, Any] = ZOE, **changes: Any) -> Order:
    return Order.objects.get(id=shop.bought(**purchase | changes))


def double_charge_check(order: Order) -> DoubleChargeResult:
    order.checkout.refresh_from_db()
    return was_charged_twice(purchases_of([order.checkout])[0])


@pytest.mark.extended
def test_every_view_agrees_on_the_same_buyer(acme: Shop) -> None:
    start = timezone.now().replace(year=2000)
    pairs = {
        name: [buy(acme, fields, shipping_amount=price) for fields in pair]
        for price, (name, pair) in enumerate((SAME | DIFFERENT).items())
    }

    with CaptureQueriesContext(connection) as queries:
        duplicates = unresolved_duplicates(order for pair in pairs.values() for order in pair)
    listed = [anomaly.order_ids for anomaly in anomalies(acme.id, now=timezone.now())]
    recent = find(Matches(since=start), Matches.repeats)

    assert len(queries) == 4
    for name, (first, second) in pairs.items():
        views = [
            duplicates.get(first.id) == [second],
            duplicates.get(second.id) == [first],
            [first.id, second.id] in listed,
            second.id in recent,
            double_charge_check(first).sentence.startswith("Possibly"),
        ]
        assert views == [name in SAME] * len(views), name


@pytest.mark.extended
def test_the_headline_warns_until_it_is_dismissed(acme: Shop) -> None:
    first, second = (buy(acme, metadata={"merchant_order_id": n}) for n in ("W-1", "W-2"))
    manager = member_of(acme, "manager")
    acme.ship_anyway(first.id)

    page = manager.see(f"/orders/{second.id}")

    warning = "Possible duplicate of order W-1, which has already shipped. Paid: 35.00 USD."
    assert headline(page)[0] == warning
    assert "Ship the order" not in page
    assert charge_verdict(page)[1].startswith("Possibly: Zoe Smith also placed order W-1 ")
    assert f'href="/orders/{first.id}"' in page
    assert ">Not a duplicate</a>" in page
    assert acme.get(f"{{m}}/purchases/{second.id}").json()["status_message"] == warning

    now = timezone.now()
    confirm_repeat(first.checkout, second.checkout, reason="A gift", actor="staff:x", now=now)
    page = manager.see(f"/orders/{second.id}")
    assert ("Possible duplicate" in page, "Ship the order." in page) == (False, True)
    assert History(second.checkout_id).check()[-1] == "Marked as not a duplicate"
    acme.order_action(second.id, "refund")
    assert double_charge_check(first).sentence == "No. 35.00 USD was charged once."


@pytest.mark.extended
def test_a_payment_of_unknown_outcome_is_matched_without_an_email(acme: Shop) -> None:
    order = buy(acme)
    details = {name: value for name, value in ZOE.items() if name != "pm"}

    acme.complete(acme.checkout(**details), "second-attempt-key", "pm_sandbox_drop_after")

    assert double_charge_check(order).sentence.startswith(
        "Not known yet: Zoe Smith made another payment"
    )


class TestARefundedDuplicate:
    def test_is_shown_on_both_orders(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = buy(acme), buy(acme)

        acme.order_action(second.id, "refund", {"amount": 1000})
        assert double_charge_check(first).sentence.startswith("Possibly")
        assert (
            f"10.00 USD of order {second.name} was refunded."
            in double_charge_check(first).more_details
        )

        acme.refund_in_dashboard(stripe, second.id)
        acme.post_events(stripe, "charge.refunded")
        for order, nth in ((first, "first"), (second, "second")):
            assert double_charge_check(order).sentence == "Yes; the second charge was refunded."
            assert double_charge_check(order).more_details.startswith(f"This order is the {nth}; ")
        assert unresolved_duplicates([first, second]) == {}

        acme.order_action(first.id, "refund")
        assert double_charge_check(first).sentence == "Yes; both charges were refunded."

    @pytest.mark.sample("changes2-refund-Yes; the refund of the first charge is pending.")
    @pytest.mark.parametrize(
        ("changes", "action", "sentence"),
        [
            ({}, "refund", "Yes; the first charge was refunded."),
            ({"capture": "manual"}, "void", "No; the first authorisation was voided."),
            (
                {"pm": "pm_card_pendingRefund"},
                "refund",
                "Yes; the refund of the first charge is pending.",
            ),
        ],
    )
    def test_shows_the_refund_or_void_status(
        self, acme: Shop, changes: dict[str, str], action: str, sentence: str
    ) -> None:
        first, second = buy(acme, **changes), buy(acme)

        acme.order_action(first.id, action)

        assert (
            double_charge_check(first).sentence == double_charge_check(second).sentence == sentence
        )
        assert anomalies(acme.id, now=timezone.now()) == []

    def test_is_found_by_the_merchants_order_number(self, acme: Shop) -> None:
        number = {"merchant_order_id": "W-7"}
        first = buy(acme, buyer_fields(), metadata=number)
        acme.order_action(first.id, "refund")

        second = buy(acme, buyer_fields(), metadata=number)

        assert double_charge_check(second).sentence == "Yes; the first charge was refunded."

    def test_never_counts_a_failed_or_unconfirmed_refund(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first, second = buy(acme), buy(acme)
        refund = acme.order_action(second.id, "refund").json()
        stripe.end_refund(refund["reference"], "failed")
        acme.post_events(stripe, "refund.failed")
        assert double_charge_check(first).sentence == "Yes; the refund of the second charge failed."
        assert double_charge_check(first).tone == "warn"

        stripe.fault("drop_after", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(second.id, "refund").status == 202
        assert (
            double_charge_check(first).sentence
            == "Yes; the refund of the second charge is not confirmed yet."
        )

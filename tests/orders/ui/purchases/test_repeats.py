"""Likely duplicates of which a person says that both purchases were meant."""

from __future__ import annotations

from typing import Any

import pytest
from django.utils import timezone

from orders.anomalies.anomalies import anomalies
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Finding, Order
from orders.purchases.verdicts import buyer_verdict
from tests.people import Person, member_of, staff_of
from tests.shop import Shop

pytestmark = pytest.mark.usefixtures("alone")

BUYER = {"email": "zoe@example.com"}
REASON = "One is a present"


def buy(shop: Shop) -> Order:
    """Have Zoe buy the same once more."""
    return Order.objects.get(id=shop.bought(buyer=BUYER))


def duplicates(shop: Shop) -> list[list[str]]:
    """Return the pairs of orders that the API tells of."""
    found: list[dict[str, Any]] = shop.get("{m}/anomalies?kind=likely_duplicate").json()["data"]
    return [anomaly["order_ids"] for anomaly in found]


def question(person: Person, *orders: Order) -> str:
    """Return where somebody says that two purchases were meant."""
    path = "/meant/".join(order.checkout_id for order in orders)
    is_staff = person.actor.startswith("staff:")
    return f"/admin/purchases/{path}/" if is_staff else f"/orders/{path}"


class TestALikelyDuplicate:
    @pytest.mark.parametrize("who", ["manager", "finance"])
    def test_that_was_meant_never_comes_back(self, acme: Shop, who: str) -> None:
        first, second = buy(acme), buy(acme)
        watch_anomalies()
        assert duplicates(acme) == [[first.id, second.id]]
        person = staff_of(who) if who == "finance" else member_of(acme, who)

        page = person.do(question(person, second, first), reason=REASON)

        assert "Marked as not a duplicate" in page
        for _ in range(2):
            assert duplicates(acme) == []
            assert not Finding.still_open().filter(merchant=acme.id).exists()
            # The address is spelt otherwise, so that the finding would say something else.
            Order.objects.filter(id=second.id).update(buyer={"email": "ZOE@example.com"})
            watch_anomalies()
        verdict = buyer_verdict(first)
        assert verdict.verdict == "alone"
        assert REASON in verdict.sentence
        [line] = [one for one in acme.mutations() if one["mutation_type"] == "confirm_repeat"]
        assert (line["actor"], line["error_message"]) == (person.actor, REASON)

    def test_that_was_meant_says_nothing_of_the_next_purchase(self, acme: Shop) -> None:
        first, second = buy(acme), buy(acme)
        person = staff_of("finance")
        person.do(question(person, first, second), reason=REASON)

        third = buy(acme)

        assert duplicates(acme) == [[second.id, third.id]]
        assert buyer_verdict(first).verdict == "likely_duplicates"

    def test_is_closed_for_good_with_its_finding(self, acme: Shop) -> None:
        buy(acme), buy(acme)
        watch_anomalies()
        finding = Finding.objects.get(merchant=acme.id)

        staff_of("finance").do(f"/admin/orders/finding/{finding.id}/close/", reason=REASON)
        watch_anomalies()

        finding.refresh_from_db()
        assert (finding.ended_as, finding.closed_because) == ("gone", REASON)
        assert duplicates(acme) == []

    def test_is_decided_with_a_reason_by_who_may(self, acme: Shop, rival: Shop) -> None:
        pair = buy(acme), buy(acme)
        finance = staff_of("finance")

        assert "This field is required." in finance.send(question(finance, *pair), {}).text
        for person, status in (
            (staff_of("support"), 403),
            (member_of(acme, "viewer"), 403),
            (member_of(rival, "manager"), 404),
        ):
            person.see(question(person, *pair), status=status)
        assert len(duplicates(acme)) == 1


class TestBetweenTwoRuns:
    """Runs sort the orders of a week; what pages show in between costs little and is as true."""

    def test_a_new_duplicate_is_there_at_once(self, acme: Shop) -> None:
        first, second = buy(acme), buy(acme)
        watch_anomalies()

        third = buy(acme)

        assert duplicates(acme) == [[second.id, third.id], [first.id, second.id]]

    @pytest.mark.parametrize("refunded", [0, 1])
    def test_one_whose_money_went_back_is_gone_at_once(self, acme: Shop, refunded: int) -> None:
        pair = buy(acme), buy(acme)
        watch_anomalies()

        acme.ask(pair[refunded].id, "refund")

        assert duplicates(acme) == []

    def test_pages_follow_one_another(self, acme: Shop) -> None:
        orders = [buy(acme) for _ in range(3)]
        watch_anomalies()
        orders += [buy(acme) for _ in range(2)]
        pages, before = [], None

        while page := anomalies(acme.id, now=timezone.now(), before=before, limit=1):
            pages.append(page[0].subject)
            before = (page[0].at, page[0].id)

        assert pages == [order.id for order in reversed(orders[1:])]

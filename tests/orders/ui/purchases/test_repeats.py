"""Dismissing likely duplicates as intentional repeat purchases."""

from __future__ import annotations

from typing import Any

import pytest
from django.utils import timezone

from orders.anomalies.anomalies import anomalies
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Finding, Order
from orders.purchases.verdicts import buyer_verdict
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of, staff_of

pytestmark = pytest.mark.usefixtures("alone")

BUYER = {"email": "zoe@example.com"}
REASON = "One is a present"


def buy(shop: Shop) -> Order:
    return Order.objects.get(id=shop.bought(buyer=BUYER))


def duplicates(shop: Shop) -> list[list[str]]:
    """Return the pairs of order IDs that the API reports."""
    results: list[dict[str, Any]] = shop.get("{m}/anomalies?kind=likely_duplicate").json()["data"]
    return [anomaly["order_ids"] for anomaly in results]


def dismiss_path(user: SignedInUser, *orders: Order) -> str:
    """Return the path of the "Not a duplicate" form."""
    path = "/meant/".join(order.checkout_id for order in orders)
    is_staff = user.actor.startswith("staff:")
    return f"/admin/purchases/{path}/" if is_staff else f"/orders/{path}"


class TestALikelyDuplicate:
    @pytest.mark.extended
    @pytest.mark.parametrize("role", ["manager", "finance"])
    def test_stays_dismissed(self, acme: Shop, role: str) -> None:
        first, second = buy(acme), buy(acme)
        watch_anomalies()
        assert duplicates(acme) == [[first.id, second.id]]
        user = staff_of(role) if role == "finance" else member_of(acme, role)

        page = user.do(dismiss_path(user, second, first), reason=REASON)

        assert "Marked as not a duplicate" in page
        for _ in range(2):
            assert duplicates(acme) == []
            assert not Finding.still_open().filter(merchant=acme.id).exists()
            # Changing the email's case would change the finding's details.
            Order.objects.filter(id=second.id).update(buyer={"email": "ZOE@example.com"})
            watch_anomalies()
        verdict = buyer_verdict(first)
        assert verdict.verdict == "alone"
        assert REASON in verdict.sentence
        [entry] = [row for row in acme.mutations() if row["mutation_type"] == "confirm_repeat"]
        assert (entry["actor"], entry["error_message"]) == (user.actor, REASON)

    def test_dismissal_does_not_cover_a_later_purchase(self, acme: Shop) -> None:
        first, second = buy(acme), buy(acme)
        user = staff_of("finance")
        user.do(dismiss_path(user, first, second), reason=REASON)

        third = buy(acme)

        assert duplicates(acme) == [[second.id, third.id]]
        assert buyer_verdict(first).verdict == "likely_duplicates"

    def test_is_dismissed_by_closing_its_finding(self, acme: Shop) -> None:
        buy(acme), buy(acme)
        watch_anomalies()
        finding = Finding.objects.get(merchant=acme.id)

        staff_of("finance").do(f"/admin/orders/finding/{finding.id}/close/", reason=REASON)
        watch_anomalies()

        finding.refresh_from_db()
        assert (finding.ended_as, finding.closed_because) == ("gone", REASON)
        assert duplicates(acme) == []

    def test_dismissal_requires_a_reason_and_permission(self, acme: Shop, rival: Shop) -> None:
        pair = buy(acme), buy(acme)
        finance = staff_of("finance")

        assert "This field is required." in finance.send(dismiss_path(finance, *pair), {}).text
        for user, status in (
            (staff_of("support"), 403),
            (member_of(acme, "viewer"), 403),
            (member_of(rival, "manager"), 404),
        ):
            user.see(dismiss_path(user, *pair), status=status)
        assert len(duplicates(acme)) == 1


@pytest.mark.extended
class TestBetweenScans:
    """A scan covers a week of orders. Between scans, cheaper queries keep the results current."""

    def test_new_duplicate_appears_immediately(self, acme: Shop) -> None:
        first, second = buy(acme), buy(acme)
        watch_anomalies()

        third = buy(acme)

        assert duplicates(acme) == [[second.id, third.id], [first.id, second.id]]

    @pytest.mark.parametrize("refunded", [0, 1])
    def test_refunded_duplicate_disappears_immediately(self, acme: Shop, refunded: int) -> None:
        pair = buy(acme), buy(acme)
        watch_anomalies()

        acme.order_action(pair[refunded].id, "refund")

        assert duplicates(acme) == []

    def test_pagination_covers_scanned_and_new_duplicates(self, acme: Shop) -> None:
        orders = [buy(acme) for _ in range(3)]
        watch_anomalies()
        orders += [buy(acme) for _ in range(2)]
        pages, before = [], None

        while page := anomalies(acme.id, now=timezone.now(), before=before, limit=1):
            pages.append(page[0].subject)
            before = (page[0].at, page[0].id)

        assert pages == [order.id for order in reversed(orders[1:])]

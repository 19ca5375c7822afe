"""Days as the merchant's calendar has them, also on the days on which the clock is changed."""

from __future__ import annotations

from datetime import UTC, date, datetime
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from orders.reports.totals import DayTotal, daily_totals, start_of_day
from tests.orders.models.rows import a_checkout, an_order, brought_to
from tests.shop import Shop

pytestmark = pytest.mark.slow

COPENHAGEN = ZoneInfo("Europe/Copenhagen")


def sold(shop: Shop, local: str, *, fold: int = 0, **facts: Any) -> Any:
    """Write an order of 35.00 of a local time in Copenhagen."""
    at = datetime.fromisoformat(local).replace(tzinfo=COPENHAGEN, fold=fold).astimezone(UTC)
    checkout = a_checkout(merchant_id=shop.id, currency=facts.get("currency", "usd"))
    return an_order(checkout=checkout, created_at=at, **facts)


def totals(shop: Shop, *, days: int, now: datetime) -> list[DayTotal]:
    """Return the totals in Copenhagen."""
    return daily_totals(shop.id, days=days, time_zone="Europe/Copenhagen", now=now)


class TestADay:
    def test_of_the_clock_change_in_spring_has_23_hours(self, acme: Shop) -> None:
        for local in (
            "2026-03-28 23:30",
            "2026-03-29 00:30",
            "2026-03-29 01:30",
            "2026-03-29 03:30",
            "2026-03-29 23:30",
            "2026-03-30 00:00",
        ):
            sold(acme, local)

        found = totals(acme, days=3, now=datetime(2026, 3, 30, 12, tzinfo=UTC))

        assert [(one.day.day, one.orders) for one in found] == [(28, 1), (29, 4), (30, 1)]
        assert found[1].captured == 4 * 3500
        length = start_of_day(date(2026, 3, 30), COPENHAGEN).astimezone(UTC) - start_of_day(
            date(2026, 3, 29), COPENHAGEN
        ).astimezone(UTC)
        assert length.total_seconds() == 23 * 3600

    def test_of_the_clock_change_in_autumn_has_25_hours(self, acme: Shop) -> None:
        sold(acme, "2026-10-24 23:59:59")
        for fold in (0, 1):
            sold(acme, "2026-10-25 02:30", fold=fold)
        sold(acme, "2026-10-25 23:59:59")
        sold(acme, "2026-10-26 00:00")

        found = totals(acme, days=3, now=datetime(2026, 10, 26, 12, tzinfo=UTC))

        assert [(one.day.day, one.orders) for one in found] == [(24, 1), (25, 3), (26, 1)]

    def test_is_today_from_local_midnight_on(self, acme: Shop) -> None:
        sold(acme, "2026-06-02 00:10")
        now = datetime(2026, 6, 1, 22, 30, tzinfo=UTC)  # half past midnight in Copenhagen

        [today] = totals(acme, days=1, now=now)

        assert (today.day, today.orders) == (date(2026, 6, 2), 1)
        assert [one.orders for one in daily_totals(acme.id, days=1, time_zone="UTC", now=now)] == [
            1
        ]

    def test_without_an_order_is_there_with_zeros_for_each_currency(self, acme: Shop) -> None:
        sold(acme, "2026-06-01 12:00")
        sold(acme, "2026-06-03 12:00", currency="eur")

        found = totals(acme, days=3, now=datetime(2026, 6, 3, 20, tzinfo=UTC))

        assert [(one.currency, one.day.day, one.orders) for one in found] == [
            ("eur", 1, 0),
            ("eur", 2, 0),
            ("eur", 3, 1),
            ("usd", 1, 1),
            ("usd", 2, 0),
            ("usd", 3, 0),
        ]

    def test_counts_what_went_back_and_leaves_out_what_was_cancelled(
        self, acme: Shop, rival: Shop
    ) -> None:
        day = "2026-06-01 12:00"
        sold(acme, day, amount_refunded=500, payment_status="partially_refunded")
        cancelled = sold(acme, day, amount_captured=0, payment_status="voided")
        brought_to(cancelled, "cancelled")
        sold(rival, day)

        [found] = totals(acme, days=1, now=datetime(2026, 6, 1, 20, tzinfo=UTC))

        assert (found.orders, found.captured, found.refunded) == (1, 3500, 500)
        assert totals(acme, days=1, now=datetime(2026, 6, 9, 20, tzinfo=UTC)) == []

    def test_tells_reserved_and_disputed_money_apart_from_what_was_captured(
        self, acme: Shop
    ) -> None:
        day = "2026-06-01 12:00"
        sold(acme, day)
        sold(acme, day, amount_disputed=3500)
        sold(acme, day, amount_captured=0, payment_status="authorized")

        [found] = totals(acme, days=1, now=datetime(2026, 6, 1, 20, tzinfo=UTC))

        assert (found.captured, found.reserved, found.disputed) == (7000, 3500, 3500)

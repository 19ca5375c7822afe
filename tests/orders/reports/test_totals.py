"""Daily totals in the merchant's time zone, including daylight saving changes."""

from __future__ import annotations

from datetime import UTC, date, datetime
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from orders.reports.totals import DayTotal, daily_totals, start_of_day
from tests.orders.models.rows import a_checkout, advance_to, an_order
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow

COPENHAGEN = ZoneInfo("Europe/Copenhagen")


def create_order(shop: Shop, local: str, *, fold: int = 0, **fields: Any) -> Any:
    """Create an order for 35.00 at a local time in Copenhagen."""
    at = datetime.fromisoformat(local).replace(tzinfo=COPENHAGEN, fold=fold).astimezone(UTC)
    checkout = a_checkout(merchant_id=shop.id, currency=fields.get("currency", "usd"))
    return an_order(checkout=checkout, created_at=at, **fields)


def totals(shop: Shop, *, days: int, now: datetime) -> list[DayTotal]:
    """Return the totals in Copenhagen."""
    return daily_totals(shop.id, days=days, time_zone="Europe/Copenhagen", now=now)


class TestADay:
    def test_has_23_hours_when_daylight_saving_starts(self, acme: Shop) -> None:
        for local in (
            "2026-03-28 23:30",
            "2026-03-29 00:30",
            "2026-03-29 01:30",
            "2026-03-29 03:30",
            "2026-03-29 23:30",
            "2026-03-30 00:00",
        ):
            create_order(acme, local)

        daily = totals(acme, days=3, now=datetime(2026, 3, 30, 12, tzinfo=UTC))

        assert [(total.day.day, total.orders) for total in daily] == [(28, 1), (29, 4), (30, 1)]
        assert daily[1].captured == 4 * 3500
        length = start_of_day(date(2026, 3, 30), COPENHAGEN).astimezone(UTC) - start_of_day(
            date(2026, 3, 29), COPENHAGEN
        ).astimezone(UTC)
        assert length.total_seconds() == 23 * 3600

    def test_has_25_hours_when_daylight_saving_ends(self, acme: Shop) -> None:
        create_order(acme, "2026-10-24 23:59:59")
        for fold in (0, 1):
            create_order(acme, "2026-10-25 02:30", fold=fold)
        create_order(acme, "2026-10-25 23:59:59")
        create_order(acme, "2026-10-26 00:00")

        daily = totals(acme, days=3, now=datetime(2026, 10, 26, 12, tzinfo=UTC))

        assert [(total.day.day, total.orders) for total in daily] == [(24, 1), (25, 3), (26, 1)]

    def test_starts_at_local_midnight(self, acme: Shop) -> None:
        create_order(acme, "2026-06-02 00:10")
        now = datetime(2026, 6, 1, 22, 30, tzinfo=UTC)  # half past midnight in Copenhagen

        [today] = totals(acme, days=1, now=now)

        assert (today.day, today.orders) == (date(2026, 6, 2), 1)
        assert [
            total.orders for total in daily_totals(acme.id, days=1, time_zone="UTC", now=now)
        ] == [1]

    def test_without_orders_has_zeros_for_each_currency(self, acme: Shop) -> None:
        create_order(acme, "2026-06-01 12:00")
        create_order(acme, "2026-06-03 12:00", currency="eur")

        daily = totals(acme, days=3, now=datetime(2026, 6, 3, 20, tzinfo=UTC))

        assert [(total.currency, total.day.day, total.orders) for total in daily] == [
            ("eur", 1, 0),
            ("eur", 2, 0),
            ("eur", 3, 1),
            ("usd", 1, 1),
            ("usd", 2, 0),
            ("usd", 3, 0),
        ]

    def test_counts_refunds_and_excludes_cancelled_orders(self, acme: Shop, rival: Shop) -> None:
        day = "2026-06-01 12:00"
        create_order(acme, day, amount_refunded=500, payment_status="partially_refunded")
        cancelled = create_order(acme, day, amount_captured=0, payment_status="voided")
        advance_to(cancelled, "cancelled")
        create_order(rival, day)

        [total] = totals(acme, days=1, now=datetime(2026, 6, 1, 20, tzinfo=UTC))

        assert (total.orders, total.captured, total.refunded) == (1, 3500, 500)
        assert totals(acme, days=1, now=datetime(2026, 6, 9, 20, tzinfo=UTC)) == []

    def test_separates_authorised_disputed_and_captured_amounts(self, acme: Shop) -> None:
        day = "2026-06-01 12:00"
        create_order(acme, day)
        create_order(acme, day, amount_disputed=3500)
        create_order(acme, day, amount_captured=0, payment_status="authorized")

        [total] = totals(acme, days=1, now=datetime(2026, 6, 1, 20, tzinfo=UTC))

        assert (total.captured, total.reserved, total.disputed) == (7000, 3500, 3500)

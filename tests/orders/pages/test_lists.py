"""The order list: keyset pagination, time zones, filters and export."""

from __future__ import annotations

import csv
import re
from datetime import UTC, datetime
from typing import Any

import pytest
from django.db import connection
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from orders.models import Merchant
from orders.ui.purchases import purchase_list
from orders.ui.times import Clock
from tests.orders.models.rows import a_checkout, an_order
from tests.support.shops.shop import Shop, open_shop
from tests.support.shops.users import member_of

PAGE_SIZE = 5
ORDER_LINK = re.compile(r'href="/orders/([0-9a-f]{24})"')
OLDER = re.compile(r'rel="next" href="\?([^"]+)"')
NEWER = re.compile(r'rel="prev" href="\?([^"]+)"')


def create_order(shop: Shop, **fields: Any) -> str:
    checkout = a_checkout(merchant=Merchant.objects.get(id=shop.id))
    order = an_order(checkout=checkout, **{"status": "confirmed", **fields})
    return str(order.id)


def listed(client: Client, query: str = "") -> tuple[list[str], str]:
    """Return the ids that a page lists, and the page."""
    response = client.get(f"/orders/?{query}")
    assert response.status_code == 200, response.content
    page = response.content.decode()
    return ORDER_LINK.findall(page), page


def link_query(match: re.Match[str] | None) -> str:
    """Return the query of a link."""
    return match[1].replace("&amp;", "&") if match else ""


@pytest.mark.extended
class TestPagination:
    @pytest.fixture(autouse=True)
    def small_pages(self, monkeypatch):
        monkeypatch.setattr(purchase_list, "PAGE_SIZE", PAGE_SIZE)

    def test_is_stable_in_both_directions_while_orders_arrive(
        self, acme: Shop, viewer: Client
    ) -> None:
        at = timezone.now()
        created = {create_order(acme, created_at=at) for _ in range(2 * PAGE_SIZE + 2)}
        listed_ids, query, pages = [], "", []
        while True:
            ids, page = listed(viewer, query)
            listed_ids += ids
            pages.append(ids)
            query = link_query(OLDER.search(page))
            create_order(acme)
            if not query:
                break
        assert (len(listed_ids), set(listed_ids)) == (len(created), created)
        for expected in reversed(pages[:-1]):
            ids, page = listed(viewer, link_query(NEWER.search(page)))
            assert ids == expected
        ids, _ = listed(viewer, link_query(NEWER.search(page)))
        assert len(ids) == len(pages)
        assert not set(ids) & created

    def test_keeps_the_filters(self, acme: Shop, viewer: Client) -> None:
        for _ in range(PAGE_SIZE + 1):
            create_order(acme, status="created")
        create_order(acme)
        _, page = listed(viewer, "status=created&q=")
        ids, _ = listed(viewer, link_query(OLDER.search(page)))
        assert "status=created" in link_query(OLDER.search(page))
        assert len(ids) == 1

    def test_query_count_is_constant(self, acme: Shop, viewer: Client) -> None:
        create_order(acme)
        listed(viewer)  # a session's first request makes an extra write
        counts = []
        for _ in range(2):
            with CaptureQueriesContext(connection) as captured:
                listed(viewer)
            counts.append(len(captured))
            for _ in range(PAGE_SIZE):
                create_order(acme)
        assert counts[0] == counts[1] < 50


class TestDates:
    @pytest.mark.parametrize(
        ("day", "inside", "outside"),
        [
            # Clocks go forward at 02:00; the day has 23 hours.
            (
                "2026-03-29",
                ["2026-03-28T23:00", "2026-03-29T21:59"],
                ["2026-03-28T22:59", "2026-03-29T22:00"],
            ),
            # Clocks go back at 03:00; the day has 25 hours.
            (
                "2026-10-25",
                ["2026-10-24T22:00", "2026-10-25T22:59"],
                ["2026-10-24T21:59", "2026-10-25T23:00"],
            ),
        ],
    )
    def test_days_follow_the_merchants_time_zone(
        self,
        stripe: object,
        day: str,
        inside: list[str],
        outside: list[str],
    ) -> None:
        shop = open_shop("kobenhavn", time_zone="Europe/Copenhagen")
        client = member_of(shop, "viewer").client
        within = {
            create_order(shop, created_at=datetime.fromisoformat(at + "+00:00")) for at in inside
        }
        for at in outside:
            create_order(shop, created_at=datetime.fromisoformat(at + "+00:00"))
        ids, _ = listed(client, f"since={day}&until={day}")
        assert set(ids) == within

    def test_match_in_the_list_order_page_and_export(self, stripe: object) -> None:
        shop = open_shop("kobenhavn", time_zone="Europe/Copenhagen")
        client = member_of(shop, "viewer").client
        order = create_order(shop, created_at=datetime(2026, 7, 1, 22, 30, 5, tzinfo=UTC))
        _, page = listed(client)
        assert 'datetime="2026-07-01T22:30:05.000Z"' in page
        assert 'title="2026-07-01 22:30:05 UTC">2 Jul 2026, 00:30</time>' in page
        assert "2 Jul 2026, 00:30:05 CEST" in client.get(f"/orders/{order}").content.decode()
        [row] = exported(client)
        assert row["created_at"] == "2026-07-02T00:30:05+02:00"

    def test_ambiguous_hour_shows_its_time_zone(self) -> None:
        clock = Clock.of("Europe/Copenhagen")
        labels = [clock.brief(datetime(2026, 10, 25, hour, 30, tzinfo=UTC)) for hour in (0, 1, 2)]
        assert [re.sub("<[^>]+>", "", label) for label in labels] == [
            "25 Oct 2026, 02:30 CEST",
            "25 Oct 2026, 02:30 CET",
            "25 Oct 2026, 03:30",
        ]

    def test_invalid_dates_are_rejected(self, viewer: Client) -> None:
        for query in ("until=9999-12-31", "since=0001-01-01", "since=2026-02-30"):
            _, page = listed(viewer, query)
            assert "A filter is not valid" in page


class TestFilters:
    def test_amounts_use_the_merchants_currency(self, acme: Shop, viewer: Client) -> None:
        small = create_order(acme, amount_total=4900, amount_captured=4900)
        create_order(acme, amount_total=5001, amount_captured=5001)
        create_order(acme, amount_total=5000, amount_captured=5000, currency="jpy")
        exact = create_order(acme, amount_total=5000, amount_captured=5000)
        assert listed(viewer, "least=50&most=50.00")[0] == [exact]
        assert set(listed(viewer, "most=50")[0]) == {small, exact}

    def test_invalid_filters_return_no_results(self, acme, viewer):
        create_order(acme)
        for query in [
            "least=1,505.5.5",
            "least=-1",
            "most=1e3",
            "least=5&most=4",
            "since=2026-02-02&until=2026-02-01",
            "status=lost",
            "q=" + "x" * 501,
            "q=a%00b",
        ]:
            ids, page = listed(viewer, query)
            assert ids == []
            assert "A filter is not valid" in page
            assert viewer.post(f"/orders/export?{query}").status_code == 400

    @pytest.mark.sample("items")
    @pytest.mark.parametrize("name", ["items", "keys", "values", "get", "0"])
    def test_shows_metadata_keys_named_like_dict_methods(
        self, acme: Shop, viewer: Client, name: str
    ) -> None:
        order = create_order(acme, metadata={name: "seven", "channel": "voice"})

        page = viewer.get(f"/orders/{order}").content.decode()

        assert f"<dt>{name}</dt><dd>seven</dd>" in page
        assert "<dt>channel</dt><dd>voice</dd>" in page

    @pytest.mark.extended
    def test_escapes_buyer_input(self, acme: Shop, viewer: Client) -> None:
        evil = '<script>alert(1)</script>"><img src=x>'
        order = create_order(
            acme, buyer={"name": evil, "email": "x@example.com"}, metadata={evil: evil}
        )
        for page in (listed(viewer)[1], viewer.get(f"/orders/{order}").content.decode()):
            assert "<script>" not in page
            assert "&lt;script&gt;" in page
            assert "<img" not in page


def exported(client: Client, query: str = "") -> list[dict[str, str]]:
    """Check that an export streams with a byte order mark, and return its rows."""
    response = client.post(f"/orders/export?{query}")
    assert response.status_code == 200
    assert response.streaming
    content = b"".join(response)
    assert content.startswith(b"\xef\xbb\xbf")
    return list(csv.DictReader(content.decode("utf-8-sig").splitlines()))


class TestAnExport:
    def test_contains_the_filtered_list_newest_first(self, acme: Shop, viewer: Client) -> None:
        ids = [create_order(acme, status="created") for _ in range(3)]
        create_order(acme)
        rows = exported(viewer, "status=created")
        assert [row["order_id"].lstrip("'") for row in rows] == ids[::-1]

    def test_escapes_formulas(self, acme: Shop, viewer: Client) -> None:
        evil = '=HYPERLINK("http://evil.example")'
        create_order(acme, buyer={"name": evil, "email": "+1@example.com"}, currency="kwd",
             amount_total=12340, amount_captured=12340)  # fmt: skip
        [row] = exported(viewer)
        assert row["buyer_name"] == f"'{evil}"
        assert row["buyer_email"] == "'+1@example.com"
        assert (row["amount_total"], row["currency"]) == ("12.340", "KWD")

    def test_excludes_other_merchants(self, acme: Shop, rival: Shop, viewer: Client) -> None:
        create_order(rival)
        assert exported(viewer) == []

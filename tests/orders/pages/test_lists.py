"""The list: pages that stay put, days that are the merchant's, and the same in a file."""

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
from tests.people import member_of
from tests.shop import Shop, open_shop

PAGE_SIZE = 5
LISTED = re.compile(r'href="/orders/([0-9a-f]{24})"')
OLDER = re.compile(r'rel="next" href="\?([^"]+)"')
NEWER = re.compile(r'rel="prev" href="\?([^"]+)"')


def sell(shop: Shop, **facts: Any) -> str:
    """Write an order of the shop."""
    checkout = a_checkout(merchant=Merchant.objects.get(id=shop.id))
    order = an_order(checkout=checkout, **{"status": "confirmed", **facts})
    return str(order.id)


def listed(client: Client, query: str = "") -> tuple[list[str], str]:
    """Return the ids that a page lists, and the page."""
    response = client.get(f"/orders/?{query}")
    assert response.status_code == 200, response.content
    page = response.content.decode()
    return LISTED.findall(page), page


def address(found: re.Match[str] | None) -> str:
    """Return the query of a link."""
    return found[1].replace("&amp;", "&") if found else ""


class TestPages:
    @pytest.fixture(autouse=True)
    def small_pages(self, monkeypatch):
        monkeypatch.setattr(purchase_list, "AT_ONCE", PAGE_SIZE)

    def test_show_every_order_once_there_and_back_while_new_ones_arrive(
        self, acme: Shop, viewer: Client
    ) -> None:
        at = timezone.now()
        made = {sell(acme, created_at=at) for _ in range(2 * PAGE_SIZE + 2)}
        seen, query, pages = [], "", []
        while True:
            ids, page = listed(viewer, query)
            seen += ids
            pages.append(ids)
            query = address(OLDER.search(page))
            sell(acme)
            if not query:
                break
        assert (len(seen), set(seen)) == (len(made), made)
        for expected in reversed(pages[:-1]):
            ids, page = listed(viewer, address(NEWER.search(page)))
            assert ids == expected
        ids, _ = listed(viewer, address(NEWER.search(page)))
        assert len(ids) == len(pages)
        assert not set(ids) & made

    def test_keep_their_filters(self, acme: Shop, viewer: Client) -> None:
        for _ in range(PAGE_SIZE + 1):
            sell(acme, status="created")
        sell(acme)
        _, page = listed(viewer, "status=created&q=")
        ids, _ = listed(viewer, address(OLDER.search(page)))
        assert "status=created" in address(OLDER.search(page))
        assert len(ids) == 1

    def test_cost_the_same_number_of_statements_whatever_they_hold(
        self, acme: Shop, viewer: Client
    ) -> None:
        sell(acme)
        listed(viewer)  # the first page of a sign-in is written down
        numbers = []
        for _ in range(2):
            with CaptureQueriesContext(connection) as captured:
                listed(viewer)
            numbers.append(len(captured))
            for _ in range(PAGE_SIZE):
                sell(acme)
        assert numbers[0] == numbers[1] < 50


class TestDays:
    """Of 23, 24 and 25 hours."""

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
    def test_begin_and_end_where_the_merchant_is(
        self,
        stripe: object,
        day: str,
        inside: list[str],
        outside: list[str],
    ) -> None:
        shop = open_shop("kobenhavn", time_zone="Europe/Copenhagen")
        client = member_of(shop, "viewer").client
        within = {sell(shop, created_at=datetime.fromisoformat(at + "+00:00")) for at in inside}
        for at in outside:
            sell(shop, created_at=datetime.fromisoformat(at + "+00:00"))
        ids, _ = listed(client, f"since={day}&until={day}")
        assert set(ids) == within

    def test_are_told_alike_in_list_order_and_file(self, stripe: object) -> None:
        shop = open_shop("kobenhavn", time_zone="Europe/Copenhagen")
        client = member_of(shop, "viewer").client
        order = sell(shop, created_at=datetime(2026, 7, 1, 22, 30, 5, tzinfo=UTC))
        _, page = listed(client)
        assert 'datetime="2026-07-01T22:30:05.000Z"' in page
        assert 'title="2026-07-01 22:30:05 UTC">2 Jul 2026, 00:30</time>' in page
        assert "2 Jul 2026, 00:30:05 CEST" in client.get(f"/orders/{order}").content.decode()
        [line] = exported(client)
        assert line["created_at"] == "2026-07-02T00:30:05+02:00"

    def test_say_which_of_two_equal_hours_is_meant(self) -> None:
        clock = Clock.of("Europe/Copenhagen")
        told = [clock.brief(datetime(2026, 10, 25, hour, 30, tzinfo=UTC)) for hour in (0, 1, 2)]
        assert [re.sub("<[^>]+>", "", one) for one in told] == [
            "25 Oct 2026, 02:30 CEST",
            "25 Oct 2026, 02:30 CET",
            "25 Oct 2026, 03:30",
        ]

    def test_at_the_calendars_ends_are_refused(self, viewer: Client) -> None:
        for query in ("until=9999-12-31", "since=0001-01-01", "since=2026-02-30"):
            _, page = listed(viewer, query)
            assert "A filter is not valid" in page


class TestFilters:
    def test_by_amount_mean_the_merchants_own_currency(self, acme: Shop, viewer: Client) -> None:
        small = sell(acme, amount_total=4900, amount_captured=4900)
        sell(acme, amount_total=5001, amount_captured=5001)
        sell(acme, amount_total=5000, amount_captured=5000, currency="jpy")
        exact = sell(acme, amount_total=5000, amount_captured=5000)
        assert listed(viewer, "least=50&most=50.00")[0] == [exact]
        assert set(listed(viewer, "most=50")[0]) == {small, exact}

    def test_that_cannot_be_meant_show_no_list(self, acme, viewer):
        sell(acme)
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

    @pytest.mark.parametrize("name", ["items", "keys", "values", "get", "0"])
    def test_shows_metadata_whatever_its_members_are_called(
        self, acme: Shop, viewer: Client, name: str
    ) -> None:
        order = sell(acme, metadata={name: "seven", "channel": "voice"})

        page = viewer.get(f"/orders/{order}").content.decode()

        assert f"<dt>{name}</dt><dd>seven</dd>" in page
        assert "<dt>channel</dt><dd>voice</dd>" in page

    def test_show_what_a_buyer_wrote_and_run_none_of_it(self, acme: Shop, viewer: Client) -> None:
        evil = '<script>alert(1)</script>"><img src=x>'
        order = sell(acme, buyer={"name": evil, "email": "x@example.com"}, metadata={evil: evil})
        for page in (listed(viewer)[1], viewer.get(f"/orders/{order}").content.decode()):
            assert "<script>" not in page
            assert "&lt;script&gt;" in page
            assert "<img" not in page


def exported(client: Client, query: str = "") -> list[dict[str, str]]:
    """Return the lines of an export, having looked at how it comes."""
    response = client.post(f"/orders/export?{query}")
    assert response.status_code == 200
    assert response.streaming
    content = b"".join(response)
    assert content.startswith(b"\xef\xbb\xbf")
    return list(csv.DictReader(content.decode("utf-8-sig").splitlines()))


class TestAnExport:
    def test_holds_the_filtered_list_newest_first(self, acme: Shop, viewer: Client) -> None:
        ids = [sell(acme, status="created") for _ in range(3)]
        sell(acme)
        told = exported(viewer, "status=created")
        assert [line["order_id"].lstrip("'") for line in told] == ids[::-1]

    def test_holds_nothing_that_a_spreadsheet_runs(self, acme: Shop, viewer: Client) -> None:
        evil = '=HYPERLINK("http://evil.example")'
        sell(acme, buyer={"name": evil, "email": "+1@example.com"}, currency="kwd",
             amount_total=12340, amount_captured=12340)  # fmt: skip
        [line] = exported(viewer)
        assert line["buyer_name"] == f"'{evil}"
        assert line["buyer_email"] == "'+1@example.com"
        assert (line["amount_total"], line["currency"]) == ("12.340", "KWD")

    def test_holds_nothing_of_another_shop(self, acme: Shop, rival: Shop, viewer: Client) -> None:
        sell(rival)
        assert exported(viewer) == []

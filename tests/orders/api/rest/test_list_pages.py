"""Keyset pagination is stable under inserts, and each list accepts only its own cursors."""

from __future__ import annotations

import json
from base64 import urlsafe_b64encode
from collections.abc import Iterator
from datetime import timedelta

import pytest

from audit.models import MutationAttempt
from tests.audit.factories import an_audit_entry
from tests.orders.api.many_rows import (
    FIXED_TIME,
    write_audit_entries,
    write_operations,
    write_orders,
)
from tests.orders.api.problems import problem
from tests.support.shops.shop import Shop, open_shop

pytestmark = pytest.mark.slow


def pages(shop: Shop, path: str, limit: int) -> Iterator[list[dict[str, object]]]:
    """Yield every page of a list."""
    cursor = ""
    while True:
        response = shop.get(f"{path}?limit={limit}{cursor}")
        assert response.status == 200, response.content
        yield response.json()["data"]
        if response.json()["next_cursor"] is None:
            return
        cursor = f"&cursor={response.json()['next_cursor']}"


class TestPaging:
    @pytest.mark.sample("7")
    @pytest.mark.parametrize("limit", [7, 50, 60, 100])
    def test_lists_orders_with_equal_timestamps_once_during_inserts(
        self, acme: Shop, limit: int
    ) -> None:
        existing = write_orders(acme, 120)

        listed: list[object] = []
        for page in pages(acme, "{m}/orders", limit):
            assert len(page) <= limit
            listed += [row["order_id"] for row in page]
            write_orders(acme, 2)
            write_orders(acme, 1, at=FIXED_TIME + timedelta(seconds=1))

        old = [order_id for order_id in listed if order_id in set(existing)]
        assert sorted(map(str, old)) == sorted(existing)
        assert len(listed) == len(set(listed))

    def test_is_newest_first_except_for_the_audit_log(self, acme: Shop) -> None:
        orders = write_orders(acme, 45, spread=timedelta(minutes=1))
        operations, entries = write_operations(acme, 45), write_audit_entries(acme, 45)

        def listed(path: str, name: str) -> list[object]:
            return [row[name] for page in pages(acme, path, 20) for row in page]

        assert listed("{m}/orders", "order_id") == orders[::-1]
        assert listed("{m}/operations", "id") == operations[::-1]
        assert listed("{m}/mutations", "mutation_id") == entries

    def test_sorts_audit_entries_by_id_not_by_attempt_time(self, acme: Shop) -> None:
        entries = [
            an_audit_entry(
                merchant_id=acme.id, attempted_at=FIXED_TIME - timedelta(milliseconds=number)
            )
            for number in range(45)
        ]
        MutationAttempt.objects.bulk_create(entries)

        listed = [row["mutation_id"] for page in pages(acme, "{m}/mutations", 20) for row in page]

        assert listed == [row.mutation_id for row in entries]

    def test_defaults_to_twenty_rows(self, acme: Shop) -> None:
        write_orders(acme, 21)

        document = acme.get("{m}/orders").json()

        assert len(document["data"]) == 20
        assert document["next_cursor"]

    def test_ends_after_a_full_last_page(self, acme: Shop) -> None:
        write_orders(acme, 20)

        assert [len(page) for page in pages(acme, "{m}/orders", 10)] == [10, 10]
        assert open_shop("empty").get("{m}/orders").json() == {"data": [], "next_cursor": None}

    @pytest.mark.fast
    def test_keeps_its_filters_from_page_to_page(self, acme: Shop) -> None:
        write_orders(acme, 5)
        late = write_orders(acme, 5, at=FIXED_TIME + timedelta(days=1))
        query = "limit=2&created_after=2026-02-01T00:00:00Z"

        first = acme.get(f"{{m}}/orders?{query}").json()
        second = acme.get(f"{{m}}/orders?{query}&cursor={first['next_cursor']}").json()

        shown = [row["order_id"] for row in first["data"] + second["data"]]
        assert len(set(shown)) == 4
        assert set(shown) <= set(late)


class TestALimit:
    @pytest.mark.fast("ten")
    @pytest.mark.parametrize(
        "text", ["0", "101", "-1", "1.5", "", "ten", "1e1", "99999", "%00", "%D9%A1", "+5", "5%20"]
    )
    def test_is_from_1_to_100(self, shared_shop: Shop, text: str) -> None:
        for path in ("orders", "operations", "mutations"):
            response = shared_shop.get(f"{{m}}/{path}?limit={text}")
            assert problem(response, "invalid_request")["errors"].keys() == {"limit"}

    def test_may_be_either_bound(self, shared_shop: Shop) -> None:
        for text in ("1", "100"):
            assert shared_shop.get(f"{{m}}/orders?limit={text}").status == 200


def cursor_of(*values: object) -> str:
    """Encode a forged cursor."""
    return urlsafe_b64encode(json.dumps(values).encode()).decode().rstrip("=")


NOW = FIXED_TIME.isoformat()
FORGED = [
    "x",
    "0",
    "====",
    "%00",
    "%C3%A9",
    "null",
    "A" * 10_000,
    cursor_of(),
    cursor_of("order"),
    cursor_of("order", NOW),
    cursor_of("order", NOW, "a", "b"),
    cursor_of("order", NOW, None),
    cursor_of("order", None, "a"),
    cursor_of("order", NOW, "\0"),
    cursor_of("order", "\0", "a"),
    cursor_of("order", NOW, 1),
    cursor_of("order", NOW, ["a"]),
    cursor_of("order", NOW, {"a": 1}),
    cursor_of("order", 1_700_000_000, "a"),
    cursor_of("order", "yesterday", "a"),
    cursor_of("order", "2026-01-31", "a"),
    cursor_of("order", "2026-01-31T12:00:00", "a"),
    cursor_of("order", "2026-99-99T12:00:00Z", "a"),
    cursor_of("order", "0001-01-01T00:00:00+23:59", "a"),
    cursor_of("order", "2026-01-31T12:00:00+20:00", "a"),
    cursor_of(None, NOW, "a"),
    cursor_of(["order"], NOW, "a"),
    cursor_of("operation", NOW, "op_1"),
    cursor_of("merchant", NOW, "a"),
    cursor_of(NOW, "a"),
    urlsafe_b64encode(b'{"order": 1}').decode(),
    urlsafe_b64encode(b'"order"').decode(),
    urlsafe_b64encode(b"7").decode(),
    urlsafe_b64encode(b"\xff\xfe").decode(),
]


class TestACursor:
    @pytest.mark.fast
    def test_is_rejected_if_forged(self, shared_shop: Shop) -> None:
        for cursor in FORGED:
            response = shared_shop.get(f"{{m}}/orders?cursor={cursor}")
            assert problem(response, "invalid_request")["errors"].keys() == {"cursor"}, cursor

    def test_of_another_list_is_refused(self, acme: Shop) -> None:
        write_orders(acme, 2)
        write_operations(acme, 2)
        write_audit_entries(acme, 2)
        cursors = {
            path: acme.get(f"{{m}}/{path}?limit=1").json()["next_cursor"]
            for path in ("orders", "operations", "mutations")
        }
        for source, cursor in cursors.items():
            for path in cursors:
                response = acme.get(f"{{m}}/{path}?cursor={cursor}")
                assert response.status == (200 if path == source else 400)

    def test_accepts_extreme_timestamps(self, shared_shop: Shop) -> None:
        for text in ("0001-01-01T00:00:00+00:00", "9999-12-31T23:59:59.999999+00:00"):
            response = shared_shop.get(f"{{m}}/orders?cursor={cursor_of('order', text, 'z')}")
            assert (response.status, response.json()["data"]) == (200, [])

    def test_shows_nothing_of_another_merchant(self, acme: Shop, rival: Shop) -> None:
        write_orders(acme, 3)
        cursor = acme.get("{m}/orders?limit=1").json()["next_cursor"]

        assert rival.get(f"{{m}}/orders?cursor={cursor}").json()["data"] == []

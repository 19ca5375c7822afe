"""Pages of a list: they stay put while rows arrive, and only their own cursors open them."""

from __future__ import annotations

import json
from base64 import urlsafe_b64encode
from collections.abc import Iterator
from datetime import timedelta

import pytest

from audit.models import MutationAttempt
from tests.audit.lines import a_line
from tests.orders.api.many_rows import A_MOMENT, write_lines, write_operations, write_orders
from tests.orders.api.problems import problem
from tests.shop import Shop, open_shop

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
    @pytest.mark.parametrize("limit", [7, 50, 60, 100])
    def test_shows_each_of_120_orders_of_one_moment_once_while_new_ones_arrive(
        self, acme: Shop, limit: int
    ) -> None:
        there = write_orders(acme, 120)

        seen: list[object] = []
        for page in pages(acme, "{m}/orders", limit):
            assert len(page) <= limit
            seen += [one["order_id"] for one in page]
            write_orders(acme, 2)
            write_orders(acme, 1, at=A_MOMENT + timedelta(seconds=1))

        old = [one for one in seen if one in set(there)]
        assert sorted(map(str, old)) == sorted(there)
        assert len(seen) == len(set(seen))

    def test_is_newest_first_for_orders_and_operations_and_oldest_first_for_the_trail(
        self, acme: Shop
    ) -> None:
        orders = write_orders(acme, 45, spread=timedelta(minutes=1))
        operations, lines = write_operations(acme, 45), write_lines(acme, 45)

        def seen(path: str, name: str) -> list[object]:
            return [one[name] for page in pages(acme, path, 20) for one in page]

        assert seen("{m}/orders", "order_id") == orders[::-1]
        assert seen("{m}/operations", "id") == operations[::-1]
        assert seen("{m}/mutations", "mutation_id") == lines

    def test_has_attempts_in_the_order_of_their_turn_and_not_of_their_coming(
        self, acme: Shop
    ) -> None:
        lines = [
            a_line(merchant_id=acme.id, attempted_at=A_MOMENT - timedelta(milliseconds=number))
            for number in range(45)
        ]
        MutationAttempt.objects.bulk_create(lines)

        seen = [one["mutation_id"] for page in pages(acme, "{m}/mutations", 20) for one in page]

        assert seen == [one.mutation_id for one in lines]

    def test_shows_twenty_unless_told_otherwise(self, acme: Shop) -> None:
        write_orders(acme, 21)

        document = acme.get("{m}/orders").json()

        assert len(document["data"]) == 20
        assert document["next_cursor"]

    def test_ends_where_the_last_page_is_full(self, acme: Shop) -> None:
        write_orders(acme, 20)

        assert [len(page) for page in pages(acme, "{m}/orders", 10)] == [10, 10]
        assert open_shop("empty").get("{m}/orders").json() == {"data": [], "next_cursor": None}

    @pytest.mark.fast
    def test_keeps_its_filters_from_page_to_page(self, acme: Shop) -> None:
        write_orders(acme, 5)
        late = write_orders(acme, 5, at=A_MOMENT + timedelta(days=1))
        query = "limit=2&created_after=2026-02-01T00:00:00Z"

        first = acme.get(f"{{m}}/orders?{query}").json()
        second = acme.get(f"{{m}}/orders?{query}&cursor={first['next_cursor']}").json()

        shown = [one["order_id"] for one in first["data"] + second["data"]]
        assert len(set(shown)) == 4
        assert set(shown) <= set(late)


class TestALimit:
    @pytest.mark.parametrize(
        "text", ["0", "101", "-1", "1.5", "", "ten", "1e1", "99999", "%00", "%D9%A1", "+5", "5%20"]
    )
    def test_is_from_1_to_100(self, quiet: Shop, text: str) -> None:
        for path in ("orders", "operations", "mutations"):
            response = quiet.get(f"{{m}}/{path}?limit={text}")
            assert problem(response, "invalid_request")["errors"].keys() == {"limit"}

    def test_may_be_either_bound(self, quiet: Shop) -> None:
        for text in ("1", "100"):
            assert quiet.get(f"{{m}}/orders?limit={text}").status == 200


def cursor_of(*values: object) -> str:
    """Spell a cursor as a forger would."""
    return urlsafe_b64encode(json.dumps(values).encode()).decode().rstrip("=")


NOW = A_MOMENT.isoformat()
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
    def test_that_this_list_never_gave_out_is_refused(self, quiet: Shop) -> None:
        for cursor in FORGED:
            response = quiet.get(f"{{m}}/orders?cursor={cursor}")
            assert problem(response, "invalid_request")["errors"].keys() == {"cursor"}, cursor

    def test_of_another_list_is_refused(self, acme: Shop) -> None:
        write_orders(acme, 2)
        write_operations(acme, 2)
        write_lines(acme, 2)
        given = {
            path: acme.get(f"{{m}}/{path}?limit=1").json()["next_cursor"]
            for path in ("orders", "operations", "mutations")
        }
        for giver, cursor in given.items():
            for path in given:
                response = acme.get(f"{{m}}/{path}?cursor={cursor}")
                assert response.status == (200 if path == giver else 400)

    def test_at_the_ends_of_time_is_no_failure(self, quiet: Shop) -> None:
        for text in ("0001-01-01T00:00:00+00:00", "9999-12-31T23:59:59.999999+00:00"):
            response = quiet.get(f"{{m}}/orders?cursor={cursor_of('order', text, 'z')}")
            assert (response.status, response.json()["data"]) == (200, [])

    def test_shows_nothing_of_another_merchant(self, acme: Shop, rival: Shop) -> None:
        write_orders(acme, 3)
        cursor = acme.get("{m}/orders?limit=1").json()["next_cursor"]

        assert rival.get(f"{{m}}/orders?cursor={cursor}").json()["data"] == []

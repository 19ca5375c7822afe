"""Filters of the list endpoints."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.models import Operation, Order
from orders.sandbox.client import SandboxControl
from tests.orders.api.many_rows import (
    FIXED_TIME,
    write_audit_entries,
    write_operations,
    write_orders,
)
from tests.orders.api.problems import problem
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestFilters:
    @pytest.mark.extended
    def test_find_an_order_by_its_ids_and_buyer(self, acme: Shop, stripe: SandboxControl) -> None:
        buyer = {"email": "Zoe.100%_Sure@Example.com", "name": "Zo\u00eb O'Hara"}
        checkout, key = acme.checkout(buyer=buyer), new_key()
        order = acme.complete(checkout, key).json()
        acme.complete(acme.checkout(buyer={"email": "other@example.com"}), new_key())
        queries = {
            "idempotency_key": [key],
            "checkout_session_id": [checkout],
            "email": ["Zoe.100%_Sure@Example.com", "zoe.100%_sure@EXAMPLE.COM"],
            "q": [
                order["order_id"],
                order["order_id"].upper(),
                key,
                checkout,
                order["payment"]["reference"],
                "o'hara",
                "100%_sure",
                "zo\u00eb",
            ],
        }
        for name, values in queries.items():
            for value in values:
                orders = acme.orders(**{name: value})
                assert [row["order_id"] for row in orders] == [order["order_id"]], (name, value)
        for value in ("100%surely", "oe.100", "hara zoo", "\\", "%", "_"):
            assert acme.orders(q=value) == [], value
        for value in ("example.com", "Zoe", "%", "*"):
            assert acme.orders(email=value) == []

    def test_match_the_status(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.complete(acme.checkout(), new_key())
        acme.complete(acme.checkout(capture="manual"), new_key())

        counts = {name: len(acme.orders(status=name)) for name in Order.Status.values}

        assert counts == {"created": 1, "confirmed": 1, "shipped": 0, "cancelled": 0, "refunded": 0}
        assert len(acme.operations(status="succeeded")) == 2
        assert acme.operations(status="failed") == []

    def test_time_bounds_are_exclusive_and_accept_any_zone(self, acme: Shop) -> None:
        early, late = (
            write_orders(acme, 1),
            write_orders(acme, 1, at=FIXED_TIME + timedelta(hours=1)),
        )

        def order_ids(**filters: str) -> list[object]:
            orders = acme.orders(**filters)
            return [row["order_id"] for row in orders]

        assert order_ids(created_after="2026-01-31T12:00:00Z") == late
        assert order_ids(created_after="2026-01-31T11:59:59.999Z") == late + early
        assert order_ids(created_before="2026-01-31T13:00:00+00:00") == early
        assert order_ids(created_before="2026-01-31T15:00:00.001+02:00") == late + early
        assert (
            order_ids(created_after="2026-01-31T12:30:00Z", created_before="2026-02-01T00:00Z")
            == late
        )
        assert order_ids(created_after="0001-01-01T00:00:00Z") == late + early
        assert order_ids(created_before="9999-12-31T23:59:59Z") == late + early
        assert order_ids(created_after="2026-02-01T09:00:00+20:30") == late

    def test_time_bounds_exclude_an_orders_displayed_timestamp(self, acme: Shop) -> None:
        write_orders(acme, 1, at=FIXED_TIME + timedelta(microseconds=123_456))
        [order] = acme.orders()

        assert order["created_at"].endswith(".123Z")
        assert acme.orders(created_after=order["created_at"]) == []
        assert acme.orders(created_before=order["created_at"]) == []
        assert acme.orders(created_after="2026-01-31T12:00:00.122999Z") == [order]
        assert acme.orders(created_before="2026-01-31T12:00:00.124Z") == [order]

    @pytest.mark.parametrize(
        "query",
        [
            "status=paid",
            "status=Confirmed",
            "created_after=yesterday",
            "created_after=2026-01-31",
            "created_after=2026-01-31T12:00:00",
            "created_before=2026-13-31T12:00:00Z",
            "created_before=1769860800",
            "created_before=%00",
            "created_before=0001-01-01T00:00:00%2B23:00",
            "created_before=9999-12-31T23:59:59-23:00",
            "created_before=2026-01-31T12:00:00%2B25:00",
            "email=%00",
            "q=%00",
            "q=a%00b",
            "idempotency_key=",
            "status=",
            "q=",
            "email=",
            "checkout_session_id=",
            "status=created&status=confirmed",
        ],
    )
    def test_invalid_value_is_rejected_by_name(self, shared_shop: Shop, query: str) -> None:
        response = shared_shop.get(f"{{m}}/orders?{query}")

        name = query.partition("=")[0]
        assert problem(response, "invalid_request")["errors"].keys() == {name}

    def test_unknown_parameter_is_rejected_by_name(self, shared_shop: Shop) -> None:
        checkout = shared_shop.checkout()
        for path in (
            "{m}/orders?emial=b@example.com",
            "{m}/orders?order_id=1",
            "{m}/orders?%00=1",
            "{m}/operations?q=1",
            "{m}/mutations?status=1",
            f"/checkout/{checkout}?expand=order",
        ):
            response = shared_shop.get(path)
            name = path.partition("?")[2].partition("=")[0].replace("%00", "\0")
            error = problem(response, "invalid_request")
            assert error["errors"] == {name: ["Unknown parameter."]}

    def test_any_unknown_id_returns_an_empty_list(self, shared_shop: Shop) -> None:
        for value in (
            "99999999999999999999",
            "x" * 10_000,
            "%ff%fe",
            "漢字",
            "';--",
            "%F0%9F%90%B6",
        ):
            for name in ("idempotency_key", "checkout_session_id", "q", "email"):
                assert shared_shop.get(f"{{m}}/orders?{name}={value}").json()["data"] == []
            for path, name in (("operations", "order_id"), ("mutations", "order_id")):
                assert shared_shop.get(f"{{m}}/{path}?{name}={value}").json()["data"] == []

    def test_apply_to_audit_entries_and_operations(self, acme: Shop) -> None:
        entries, operations = write_audit_entries(acme, 3), write_operations(acme, 3)
        key = Operation.objects.get(id=operations[1]).idempotency_key

        assert [row["mutation_id"] for row in acme.mutations(idempotency_key="k1")] == [entries[1]]
        assert [row["mutation_id"] for row in acme.mutations(order_id=f"{2:024x}")] == [entries[2]]
        assert len(acme.mutations(mutation_type="refund")) == 3
        assert acme.mutations(mutation_type="capture") == []
        assert [row["id"] for row in acme.operations(idempotency_key=key)] == [operations[1]]

"""Exports: what a spreadsheet opens, it shows; it neither calculates nor rewrites it."""

from __future__ import annotations

import csv
import io
from datetime import UTC, datetime
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.queries import attempts
from orders.models import Operation, Order
from orders.reports import exports
from orders.reports.exports import (
    PLAIN,
    Spelling,
    csv_lines,
    mutation_rows,
    operation_rows,
    order_rows,
)
from orders.sandbox.client import SandboxControl
from tests.orders.models.rows import a_checkout, an_order
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


def exported(shop: Shop, spelling: Spelling = PLAIN) -> list[dict[str, str]]:
    """Return a merchant's orders as a reader of the CSV file sees them."""
    rows = order_rows(Order.objects.filter(merchant_id=shop.id), spelling=spelling)
    text = b"".join(csv_lines(rows, separator=spelling.separator)).decode("utf-8-sig")
    return list(csv.DictReader(io.StringIO(text, newline=""), delimiter=spelling.separator))


def an_order_of(shop: Shop, **facts: Any) -> Order:
    """Write an order of a merchant."""
    currency = facts.get("currency", "usd")
    return an_order(checkout=a_checkout(merchant_id=shop.id, currency=currency), **facts)


class TestACell:
    @pytest.mark.parametrize(
        "text",
        [
            '=HYPERLINK("http://evil","x")',
            "+1",
            "-1",
            "@x",
            "\t=1",
            "\r=1",
            "\n=1",
            " =1",
            "\uff1dSUM(A1)",
            "|calc",
            "%0A",
            "\u200b=1",
            "\ufeff@x",
            "\u2060 \u00a0-1",
            "\u202e+1",
        ],
    )
    def test_is_no_formula(self, acme: Shop, text: str) -> None:
        an_order_of(acme, buyer={"name": text, "email": "b@example.com"})

        [row] = exported(acme)

        assert row["buyer_name"] == f"'{text}"

    @pytest.mark.parametrize(
        "text",
        ["Å", "漢字", "🐶", "שלום", 'a "quoted" name', "two\nlines", "a,b;c", "O'Hara", "a=b"],
    )
    def test_keeps_every_character(self, acme: Shop, text: str) -> None:
        an_order_of(acme, buyer={"name": text})

        [row] = exported(acme)

        assert (row["buyer_name"], row["buyer_email"]) == (text, "")

    @pytest.mark.parametrize(
        "order_id",
        ["656600101000000000000001", "0000000000000000000000ab", "65660010e1000000000000ff"],
    )
    def test_that_reads_as_a_number_stays_text(self, acme: Shop, order_id: str) -> None:
        name = order_id[:8] + acme.id[-8:] + order_id[16:]
        digits = "1" * 8 + str(int(acme.id[-8:], 16)).zfill(10) + "000000"
        scientific = digits[:20] + "e" + digits[21:]
        for one in (name, digits, scientific):
            an_order_of(acme, id=one)

        ids = {row["order_id"] for row in exported(acme)}

        assert f"'{digits}" in ids
        assert f"'{scientific}" in ids
        assert {one.lstrip("'") for one in ids} == {name, digits, scientific}


class TestMoney:
    @pytest.mark.parametrize(
        ("currency", "minor", "text"),
        [
            ("usd", 3500, "35.00"),
            ("usd", 5, "0.05"),
            ("jpy", 9800, "9800"),
            ("kwd", 12345, "12.345"),
        ],
    )
    def test_is_decimals_with_its_currency(
        self, acme: Shop, currency: str, minor: int, text: str
    ) -> None:
        an_order_of(acme, currency=currency, amount_total=minor, amount_captured=minor)

        [row] = exported(acme)

        assert (row["amount_total"], row["currency"]) == (text, currency.upper())
        assert row["amount_captured"] == text

    def test_is_written_with_a_comma_where_that_is_the_custom(self, acme: Shop) -> None:
        an_order_of(acme, amount_total=123456, amount_captured=123456)

        [row] = exported(acme, Spelling(has_decimal_comma=True))

        assert row["amount_total"] == "1234,56"


class TestATrackingNumber:
    @pytest.mark.parametrize(
        ("number", "cell"),
        [
            ("373501234567890", "373501234567890"),
            ("1Z999AA10123456784", "1Z999AA10123456784"),
            ("RR123456785DK", "RR123456785DK"),
            ("9400110200881234567890", "'9400110200881234567890"),
            ("00340434161094042557", "'00340434161094042557"),
            ("12345E67", "'12345E67"),
        ],
    )
    def test_has_an_apostrophe_only_where_digits_would_be_lost(
        self, acme: Shop, number: str, cell: str
    ) -> None:
        an_order_of(acme, tracking_number=number)

        assert exported(acme)[0]["tracking_number"] == cell


class TestAFile:
    def test_begins_with_a_byte_order_mark_and_its_header(self, acme: Shop) -> None:
        lines = list(csv_lines(order_rows(Order.objects.filter(merchant_id=acme.id))))

        assert lines[0] == b"\xef\xbb\xbf"
        assert lines[1].startswith(b'"order_id","merchant_id","created_at",')
        assert len(lines) == 2

    def test_tells_times_in_the_readers_zone(self, acme: Shop) -> None:
        an_order_of(acme, created_at=datetime(2026, 6, 1, 22, 30, tzinfo=UTC))

        assert exported(acme)[0]["created_at"] == "2026-06-01T22:30:00+00:00"
        [row] = exported(acme, Spelling(zone=ZoneInfo("Europe/Copenhagen")))
        assert row["created_at"] == "2026-06-02T00:30:00+02:00"

    def test_has_each_row_once_however_many_portions_it_takes(
        self, acme: Shop, rival: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        moment = datetime(2026, 6, 1, tzinfo=UTC)
        ids = {an_order_of(acme, created_at=moment).id for _ in range(7)}
        an_order_of(rival)
        monkeypatch.setattr(exports, "AT_ONCE", 3)

        with CaptureQueriesContext(connection) as captured:
            rows = [row["order_id"].lstrip("'") for row in exported(acme)]

        assert len(rows) == 7
        assert set(rows) == ids
        # Four portions, the last one empty, and the states and holds in each of the others.
        assert len([one for one in captured.captured_queries if "orders_order" in one["sql"]]) == 10

    def test_of_operations_and_of_the_trail_has_their_rows(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        order_id = acme.complete(acme.checkout(), key).json()["order_id"]

        _, operation = operation_rows(Operation.objects.filter(merchant_id=acme.id))
        header, *lines = mutation_rows(attempts(merchant_id=acme.id))

        assert operation[3:8] == ["charge", "succeeded", "USD", "35.00", order_id]
        kinds = [line[header.index("mutation_type")] for line in lines]
        assert kinds == ["create_checkout", "create", "transition"]
        assert all(len(line) == len(header) for line in lines)

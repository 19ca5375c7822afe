"""CSV exports open in a spreadsheet without running formulas or altering values."""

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
    CsvFormat,
    csv_lines,
    mutation_rows,
    operation_rows,
    order_rows,
)
from orders.sandbox.client import SandboxControl
from tests.orders.models.rows import a_checkout, an_order
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


def exported(shop: Shop, spelling: CsvFormat = PLAIN) -> list[dict[str, str]]:
    """Export a merchant's orders, and return the parsed rows."""
    rows = order_rows(Order.objects.filter(merchant_id=shop.id), csv_format=spelling)
    text = b"".join(csv_lines(rows, separator=spelling.separator)).decode("utf-8-sig")
    return list(csv.DictReader(io.StringIO(text, newline=""), delimiter=spelling.separator))


def create_order(shop: Shop, **fields: Any) -> Order:
    currency = fields.get("currency", "usd")
    return an_order(checkout=a_checkout(merchant_id=shop.id, currency=currency), **fields)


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
    def test_escapes_formulas(self, acme: Shop, text: str) -> None:
        create_order(acme, buyer={"name": text, "email": "b@example.com"})

        [row] = exported(acme)

        assert row["buyer_name"] == f"'{text}"

    @pytest.mark.parametrize(
        "text",
        ["Å", "漢字", "🐶", "שלום", 'a "quoted" name', "two\nlines", "a,b;c", "O'Hara", "a=b"],
    )
    def test_keeps_every_character(self, acme: Shop, text: str) -> None:
        create_order(acme, buyer={"name": text})

        [row] = exported(acme)

        assert (row["buyer_name"], row["buyer_email"]) == (text, "")

    @pytest.mark.parametrize(
        "order_id",
        ["656600101000000000000001", "0000000000000000000000ab", "65660010e1000000000000ff"],
    )
    def test_numeric_id_stays_text(self, acme: Shop, order_id: str) -> None:
        name = order_id[:8] + acme.id[-8:] + order_id[16:]
        digits = "1" * 8 + str(int(acme.id[-8:], 16)).zfill(10) + "000000"
        scientific = digits[:20] + "e" + digits[21:]
        for value in (name, digits, scientific):
            create_order(acme, id=value)

        ids = {row["order_id"] for row in exported(acme)}

        assert f"'{digits}" in ids
        assert f"'{scientific}" in ids
        assert {value.lstrip("'") for value in ids} == {name, digits, scientific}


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
    def test_uses_the_currencys_decimal_places(
        self, acme: Shop, currency: str, minor: int, text: str
    ) -> None:
        create_order(acme, currency=currency, amount_total=minor, amount_captured=minor)

        [row] = exported(acme)

        assert (row["amount_total"], row["currency"]) == (text, currency.upper())
        assert row["amount_captured"] == text

    def test_supports_a_decimal_comma(self, acme: Shop) -> None:
        create_order(acme, amount_total=123456, amount_captured=123456)

        [row] = exported(acme, CsvFormat(has_decimal_comma=True))

        assert row["amount_total"] == "1234,56"


class TestATrackingNumber:
    @pytest.mark.parametrize(
        ("number", "cell"),
        [
            ("37350123456", "37350123456"),
            ("373501234567", "'373501234567"),
            ("1Z999AA10123456784", "1Z999AA10123456784"),
            ("RR123456785DK", "RR123456785DK"),
            ("9400110200881234567890", "'9400110200881234567890"),
            ("00340434161094042557", "'00340434161094042557"),
            ("12345E67", "'12345E67"),
        ],
    )
    def test_has_an_apostrophe_only_where_a_spreadsheet_would_rewrite_it(
        self, acme: Shop, number: str, cell: str
    ) -> None:
        create_order(acme, tracking_number=number)

        assert exported(acme)[0]["tracking_number"] == cell


class TestAFile:
    def test_begins_with_a_byte_order_mark_and_its_header(self, acme: Shop) -> None:
        lines = list(csv_lines(order_rows(Order.objects.filter(merchant_id=acme.id))))

        assert lines[0] == b"\xef\xbb\xbf"
        assert lines[1].startswith(b'"order_id","merchant_id","created_at",')
        assert len(lines) == 2

    def test_uses_the_requested_time_zone(self, acme: Shop) -> None:
        create_order(acme, created_at=datetime(2026, 6, 1, 22, 30, tzinfo=UTC))

        assert exported(acme)[0]["created_at"] == "2026-06-01T22:30:00+00:00"
        [row] = exported(acme, CsvFormat(zone=ZoneInfo("Europe/Copenhagen")))
        assert row["created_at"] == "2026-06-02T00:30:00+02:00"

    def test_has_each_row_once_across_batches(
        self, acme: Shop, rival: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        moment = datetime(2026, 6, 1, tzinfo=UTC)
        ids = {create_order(acme, created_at=moment).id for _ in range(7)}
        create_order(rival)
        monkeypatch.setattr(exports, "BATCH_SIZE", 3)

        with CaptureQueriesContext(connection) as captured:
            rows = [row["order_id"].lstrip("'") for row in exported(acme)]

        assert len(rows) == 7
        assert set(rows) == ids
        # Four batch queries (the last is empty), plus rows, states and holds for the other three.
        assert (
            len([query for query in captured.captured_queries if "orders_order" in query["sql"]])
            == 13
        )

    def test_exports_operations_and_audit_entries(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        order_id = acme.complete(acme.checkout(), key).json()["order_id"]

        _, operation = operation_rows(Operation.objects.filter(merchant_id=acme.id))
        header, *rows = mutation_rows(attempts(merchant_id=acme.id))

        assert operation[3:8] == ["charge", "succeeded", "USD", "35.00", order_id]
        kinds = [row[header.index("mutation_type")] for row in rows]
        assert kinds == ["create_checkout", "create", "transition"]
        assert all(len(row) == len(header) for row in rows)

"""Parsing shipment rows by column heading. Ambiguous columns are never guessed."""

from __future__ import annotations

import pytest

from orders.base.spreadsheets.spreadsheet import UnreadableFile
from orders.base.spreadsheets.spreadsheet_damage import restored_number
from orders.ui.purchases.shipment_columns import UnclearColumns
from orders.ui.purchases.shipment_lines import Columns, ParsedLine, read_table

ORDERS = {"A-1001": ["first"], "a" * 24: ["first"], "1002": ["second"]}
NUMBER = "AB123456785GB"


def parse_lines(text):
    """Read rows by their headings, or as order, tracking number and carrier."""
    table = read_table(text)
    return table.lines(table.columns(lambda names: {}) if table.headings else Columns())


def read(text: str) -> list[ParsedLine]:
    table = read_table(text)
    return table.lines(table.columns(lambda names: ORDERS))


class TestLines:
    @pytest.mark.parametrize(
        "text",
        [
            "W-1,TRACK,DHL",
            "W-1;TRACK;DHL",
            "W-1\tTRACK\tDHL",
            '"W-1", "TRACK", DHL',
            "Order number,Tracking,Carrier\r\n\r\nW-1 , TRACK , DHL , more\r\n",
        ],
    )
    def test_accept_spreadsheet_formats(self, text: str) -> None:
        [line] = parse_lines(text)

        assert (line.order, line.tracking_number, line.carrier) == ("W-1", "TRACK", "DHL")

    def test_need_only_an_order(self) -> None:
        assert [line.order for line in parse_lines("W-1\nW-2,\n\n…0123abcd")] == [
            "W-1",
            "W-2",
            "0123abcd",
        ]


class TestColumns:
    @pytest.mark.parametrize("delimiter", ",;\t")
    @pytest.mark.parametrize(
        ("headings", "row"),
        [
            ("Order ID,Service,Tracking ID", "A-1001,Royal Mail,{}"),
            (
                "Order number,Channel,Channel reference,Name,Shipping service,Tracking number",
                "77,Shop,A-1001,Ada,Royal Mail,{}",
            ),
            (
                "Shipment - Tracking Number,Shipment - Service,Carrier - Name,Order - Number",
                "{},Tracked 48,Royal Mail,A-1001",
            ),
            ("Name,Id,Tracking Company,Tracking Number", "A-1001,55,Royal Mail,{}"),
            ("Recipient,Tracking Number,Tracking URL,Carrier,Order ID", "A,{},x,Royal Mail,A-1001"),
            ("Order,Shipping Company,Tracking Number", "A-1001,Royal Mail,{}"),
            (
                "order_id,carrier,tracking_number,shipping_line1,shipping_company",
                "A-1001,Royal Mail,{},1 Road,Mill Ltd",
            ),
            ("Waybill Number,Shipper's Reference,Courier", "{},A-1001,Royal Mail"),
            (
                "Tracking Number,Package Reference No. 1,Package Reference No. 2,Service",
                "'{},A-1001,,Royal Mail",
            ),
            (
                "order_id,merchant_order_id,payment_reference,carrier,tracking_number",
                ",A-1001,pi_1,Royal Mail,{}",
            ),
        ],
    )
    def test_are_found_by_heading(self, headings: str, row: str, delimiter: str) -> None:
        text = f"Labels\n\n{headings}\r\n{row.format(NUMBER)}\r\n".replace(",", delimiter)

        [line] = read(text)

        assert (line.order, line.carrier, line.tracking_number) == ("A-1001", "Royal Mail", NUMBER)
        assert (line.number, line.error, line.warning) == (4, "", "")

    def test_may_name_one_order_twice(self) -> None:
        [line] = read(f"order_id,merchant_order_id,tracking_number\n{'a' * 24},A-1001,{NUMBER}")

        assert ORDERS[line.order] == ["first"]

    @pytest.mark.parametrize(
        "text",
        [
            f"A-1001,Royal Mail,{NUMBER}",
            "A-1001,Tracked 48",
            "A-1001,20/12/2026,DHL",
            f"A-1001,{NUMBER},DHL,Ada",
            f"Pedido,Paquete\nA-1001,{NUMBER}",
            f"Order,Label\nA-1001,{NUMBER}",
            f"Order,Tracking,Waybill\nA-1001,{NUMBER},1234567890",
            f"Order number,Channel reference,Tracking\n1002,A-1001,{NUMBER}",
        ],
    )
    def test_are_not_guessed(self, text: str) -> None:
        with pytest.raises(UnclearColumns):
            read(text)


class TestBadRows:
    @pytest.mark.parametrize(
        ("row", "cause"),
        [
            ("A-1001,DHL,7.94613E+11", "scientific notation"),
            (f"A-1001,{'x' * 140_000},1", "carrier is too long: 140,000 characters"),
            (f"A-1001,Royal Mail, 1st Class,{NUMBER}", "more cells"),
            ('A-1001,DHL,"123\n456"', "line break"),
        ],
        ids=range(4),
    )
    def test_report_the_cause_without_affecting_other_rows(self, row: str, cause: str) -> None:
        bad, good = read(f"Order,Carrier,Tracking\n{row}\n1002,DHL,{NUMBER}")

        assert cause in bad.error
        assert (bad.number, good.error, good.tracking_number) == (2, "", NUMBER)

    @pytest.mark.parametrize("number", ["794613000000", "9400111899223100000000", "Royal Mail"])
    def test_warn_of_a_doubtful_number(self, number: str) -> None:
        [line] = read(f"Order,Tracking\nA-1001,{number}")

        assert line.warning

    def test_name_the_row_of_an_open_quotation_mark(self) -> None:
        with pytest.raises(UnreadableFile) as error:
            read('Order,Tracking\nA-1001,"1\n1002,2')

        assert error.value.problem.row == 2


@pytest.mark.parametrize("cell", ["1001.0", "1001,00", "1,001", "1.001,00", "1 001", "1.001E+03"])
def test_a_formatted_number_is_restored(cell):
    assert restored_number(cell) == "1001"


@pytest.mark.parametrize("cell", ["1001.5", "1.00E+03", "10.01", "A-1.0", "9400111899223100.0"])
def test_a_number_is_not_guessed(cell):
    assert restored_number(cell) == cell


@pytest.mark.parametrize(
    ("headings", "cells", "boxes"),
    [
        ("Tracking", "794613123456.0", [("794613123456", "")]),
        ("Tracking,Tracking URL", '1111,"https://a.test/?a,b"', [("1111", "https://a.test/?a,b")]),
        ("Tracking link", "www.a.test/1", [("", "https://www.a.test/1")]),
        ("Tracking", "https://a.test/1", [("", "https://a.test/1")]),
        ("Tracking,Track & Trace link", "1111,n/a", [("1111", "")]),
        (
            "Tracking numbers,Fulfillment: Tracking URLs",
            '"1111, 2222","https://a.test/2222, https://a.test/x"',
            [("1111", "https://a.test/x"), ("2222", "https://a.test/2222")],
        ),
    ],
)
def test_numbers_and_links_are_paired(headings, cells, boxes):
    [line] = read(f"Order,{headings}\n1002,{cells}")

    assert (line.boxes, line.error, line.warning) == (boxes, "", "")


@pytest.mark.parametrize(
    "heading", ["tracking_url_provider", "public_url", "Sendungsverfolgung", "Link de rastreio"]
)
def test_links_are_read_under_any_heading_about_tracking(heading):
    others = "Order,Tracking,Tracking status,Label URL"
    [line] = read(f"{others},{heading}\n1002,1111,Sent,https://a.test/pdf,https://a.test/1")

    assert line.boxes == [("1111", "https://a.test/1")]


@pytest.mark.parametrize("cell", ["https://", "See https://a.test/1"])
def test_an_invalid_link_needs_review(cell):
    [line] = read(f"Order,Tracking,Tracking URL\n1002,1111,{cell}")

    assert (line.boxes, "link is not valid" in line.warning) == ([("1111", "")], True)

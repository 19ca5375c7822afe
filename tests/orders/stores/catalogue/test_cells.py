"""Prices, flags and dates as spreadsheets write them."""

from datetime import UTC, datetime

import pytest

from orders.stores.catalogue.product_import import cells
from orders.stores.catalogue.product_import.product_file import read_products
from orders.stores.catalogue.product_import.questions import Questions


def read(text, **answers):
    questions, now = Questions(answers), datetime(2027, 6, 1, tzinfo=UTC)
    file = read_products(
        text.encode(), currency="chf", progress=lambda *_: None, now=now, questions=questions
    )
    return [values for _, values in file.rows.values()], list(questions.asked)


def sales(*periods, **answers):
    rows = "".join(f"A{index};10;8;{period}\n" for index, period in enumerate(periods))
    return read(f"sku;price;sale_price;sale_starts;sale_ends\n{rows}", **answers)


@pytest.mark.parametrize(
    ("texts", "amount"),
    [
        ("25,-|25.–|Fr. 25.-|SFr. 25.—|25:-|25,-- CHF|25,=|25/-", 2500),
        ("1.299,--|1'299.-|1 299:-|1.299:-|Fr. 1.299.-|1,299.-", 129_900),
    ],
)
def test_reads_a_dash_as_no_decimals(texts, amount):
    assert {cells.read_price(text, currency="chf", mark="") for text in texts.split("|")} == {
        amount
    }


@pytest.mark.parametrize("text", ["25-", "25,00-", "-25,-", ",-", "25,- €", "25,- 30,-"])
def test_refuses_other_dashes(text):
    assert read(f"sku;price\nA;{text}") == ([], [])


@pytest.mark.parametrize(("text", "amount"), [("1.250/-", 1250), ("1,250.-", 1_250_000)])
def test_a_dash_keeps_three_decimals(text, amount):
    assert cells.read_price(text, currency="kwd", mark="") == amount


def test_reads_translated_flags():
    assert not cells.TRUE & cells.FALSE
    assert all(map(cells.read_flag, ["VERDADERO", "WAAR", "Si\u0301", "ИСТИНА", "DOĞRU", "1,00"]))
    assert not any(map(cells.read_flag, ["FALSO", "FAŁSZ", "Não", "YANLIŞ", "ΨΕΥΔΕΣ", "0,0"]))


@pytest.mark.parametrize(
    "text",
    [
        "Handle,Variant SKU,Variant Inventory Qty,Continue selling when out of stock\na,A,0,VERO",
        "Type,SKU,Regular price,Stock,Backorders allowed?\nsimple,A,5,0,WAHR",
    ],
)
def test_an_export_allows_backorders_in_any_language(text):
    assert read(text)[0][0]["stock"] is None


@pytest.mark.parametrize(
    "text",
    [
        *("1/31/2099 23:59", "31.01.99", "1/31/99 11:59:59\u202fPM", "31-Jan-2099", "2099/1/31"),
        *("31/01/2099 11:59 p. m.", "31-janv.-99", "Saturday, January 31, 2099", "31. 1. 2099"),
        *("31 de enero de 2099", "2099年1月31日", "31.1.2099 23.59", "2099-01-31T23:59:59.000Z"),
        *("Feb 1, 2099 12:00 AM", "01.02.2099 00:00", "31-01-99", "2099-02-01T01:00+01:00"),
        *("72716", "72716,9993", "20990131", "2099-02-01 01:00:00+01", "31.01.2099 24:00 Uhr"),
        *("31/01/2099 à 23h59", "February 1, 2099 at 12 AM", "31.01.2099 r."),
    ],
)
def test_reads_the_end_of_january(text):
    (product,), reported = sales(f";{text}")

    assert datetime.fromisoformat(product["sale_ends_at"]) == datetime(2099, 2, 1, tzinfo=UTC)
    assert not reported


@pytest.mark.parametrize("heading", ["Sale end date", "sale_ends_at", "special_price_to_date"])
def test_finds_the_end_of_a_sale_under_its_usual_headings(heading):
    (product,), _ = read(f"sku,price,sale price,{heading}\nA,10,8,2099-01-31")

    assert product["sale_ends_at"].startswith("2099-02-01")


@pytest.mark.parametrize(
    "text", ["soon", "31-Jan", "2099", "10127", "2099-31-01", "1/31/2099 25:00"]
)
def test_refuses_other_dates(text):
    assert sales(f";{text}") == ([], [])


@pytest.mark.parametrize(
    ("periods", "start", "is_asked"),
    [
        (["3/4/2099;", ";1/31/2020"], "2099-03-04", False),
        (["3/4/2099;31/5/2099"], "2099-04-03", False),
        (["4/4/2099;"], "2099-04-04", False),
        (["3/4/2027;"], "", False),
        ([";3/4/2027"], "", False),
        (["3/9/2027;"], "2027-09-03", True),
        (["28-01-31;"], "2031-01-28", True),
        (["3/4/2099;", ";2099-01-31", ";Jan 31, 2099"], "2099-04-03", True),
        (["3/4/2099;", ";1/31/2099", ";31/1/2099"], "2099-04-03", True),
    ],
)
def test_asks_only_about_two_readings_that_matter(periods, start, is_asked):
    products, reported = sales(*periods, date_order="dmy")

    assert (products[0].get("sale_starts_at") or "")[:10] == start
    assert reported == ["date_order"] * is_asked


@pytest.mark.parametrize(
    ("text", "currency", "amount"),
    [("Rp 25.000,-", "idr", 2_500_000), ("Rs. 1,299/-", "inr", 129_900), ("25 Euro", "eur", 2500)],
)
def test_reads_a_local_name_only_for_its_currency(text, currency, amount):
    assert cells.read_price(text, currency=currency, mark="") == amount
    assert read(f"sku;price\nA;{text}") == ([], [])


@pytest.mark.parametrize(
    ("period", "days"),
    [
        ("2099-01-02T13:00-0800/2099-01-31T15:30-0800", [("2099-01-02", "2099-01-31")]),
        ("2099-01-02 / 2099-01-31", [("2099-01-02", "2099-02-01")]),
        ("2/1/2099/31/1/2099", [("2099-01-02", "2099-02-01")]),
        ("2099-01-31", []),
        ("2099-01-02/soon", []),
    ],
)
def test_reads_both_sale_dates_from_one_column(period, days):
    products, _ = read(f"sku,price,sale_price,sale_price_effective_date\nA,10,8,{period}")

    assert [(each["sale_starts_at"][:10], each["sale_ends_at"][:10]) for each in products] == days

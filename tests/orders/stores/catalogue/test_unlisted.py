"""Stored products that a later file omits, or lists under another SKU."""

import pytest
from django.utils import timezone

from orders.stores.catalogue.product_import.importer import import_products

EXPORT = (
    "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price\n"
    "clog,Clog,Size,38,CL-38,50\nclog,,,39,CL-39,50\nsock,Sock,Title,Default Title,SOCK,5\n"
)


@pytest.fixture
def run(merchant):
    def run(text, *, skip_invalid=False, **answers):
        report = import_products(
            merchant=merchant,
            content=text.encode(),
            answers=answers,
            skip_invalid=skip_invalid,
            actor="merchant:ann",
            now=timezone.now(),
        )
        return {question.key: question.details for question in report.questions}

    return run


def on_sale(merchant):
    products = merchant.products.filter(is_active=True).order_by("sku")
    return list(products.values_list("sku", "unit_amount", "stock"))


@pytest.mark.parametrize(
    ("stored", "listed"), [("00417", "417"), ("417", "00417"), ("4.10", "4,1"), ("410", "410.0")]
)
def test_a_sku_that_a_spreadsheet_rewrote_updates_its_product(run, merchant, stored, listed):
    run(f"sku;name;price;stock\n{stored};Vase;10;3")

    reported = run(f"sku;name;price\n{listed};Vase;12")

    assert reported == {"rewritten": [f"{stored} (Vase) is {listed} in row 2"]}
    assert on_sale(merchant) == [(stored, 1200, 3)]


def test_a_number_alone_is_not_enough_to_merge(run, merchant):
    run("sku,name,price,stock\n007,Vase,10,3")

    run("sku,stock\n7,9", skip_invalid=True)
    assert on_sale(merchant) == [("007", 1000, 3)]

    run("sku,stock\n7,9", rewritten="merge")
    assert "renamed" in run("sku,name,price\n7,Bowl,4")
    assert on_sale(merchant) == [("007", 1000, 9), ("7", 400, None)]


def test_a_row_that_fits_two_products_is_merged_with_neither(run):
    run("sku,name,price\n007,Vase,10\n07,Vase,20")

    assert run("sku,name,price\n7,Vase,12") == {"missing": ["007 (Vase)", "07 (Vase)"]}


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        ("merge", [("3-12", 1200, 3)]),
        ("withdraw", [("12-Mar", 1200, 3)]),
        ("keep", [("12-Mar", 1200, None), ("3-12", 1000, 3)]),
    ],
)
def test_offers_to_merge_or_withdraw_a_product_with_a_new_sku(run, merchant, answer, expected):
    run("sku,name,price,stock\n3-12,Vase,10,3")

    run("sku,name,price\n12-Mar,Vase,12", renamed=answer)

    assert on_sale(merchant) == expected


def test_withdraws_a_missing_size_apart_from_other_missing_products(run, merchant):
    run(EXPORT)
    one_size = "\n".join(EXPORT.splitlines()[:2])

    assert run(one_size) == {"missing_variants": ["CL-39 (Clog - 39)"], "missing": ["SOCK (Sock)"]}
    assert len(on_sale(merchant)) == 3
    run(one_size, missing_variants="withdraw")
    assert [sku for sku, *_ in on_sale(merchant)] == ["CL-38", "SOCK"]
    assert list(run(one_size, missing="withdraw")) == ["missing"]
    assert [sku for sku, *_ in on_sale(merchant)] == ["CL-38"]


def test_a_skipped_row_or_a_short_update_leaves_nothing_missing(run):
    run(EXPORT)

    assert run(EXPORT.replace("CL-39,50", "CL-39,x"), skip_invalid=True) == {}
    assert run("sku,stock\nCL-38,2") == {}


def test_a_file_without_a_valid_row_withdraws_nothing(run, merchant):
    run(EXPORT)

    run("sku,name,price\nHAT,Hat,", skip_invalid=True, missing="withdraw")

    assert len(on_sale(merchant)) == 3

"""Import variations that have an option set to "Any", or that share a count."""

import pytest
from django.utils import timezone

from orders.base.spreadsheets.spreadsheet import UnreadableFile
from orders.models import Merchant, Product
from orders.stores.catalogue.product_import.importer import import_products
from orders.stores.catalogue.product_import.product_file import read_products
from tests.orders.stores.catalogue.test_shop_exports import (
    APRON,
    POT,
    SMALL,
    WOOCOMMERCE,
    export,
    woocommerce,
)

pytestmark = pytest.mark.slow

PARENT = APRON | {"name1": "Colour", "value1": "Red, Blue", "name2": "Size", "value2": "S, M, L"}
RED = SMALL | {"sku": "RED", "name": "Apron - Red", "count": "", "name1": "Colour"}
RED |= {"value1": "Red", "name2": "Size", "value2": ""}
RED_M = RED | {"id": "22", "sku": "RED-M", "value2": "M"}
ANY = RED | {"id": "23", "sku": "", "name": "Apron", "value1": ""}


def sized(size, **cells):
    return RED | {"sku": size, "value2": size} | cells


@pytest.mark.fast
def test_replaces_the_product_whose_orders_named_no_size(acme):
    merchant = Merchant.objects.get(id=acme.id)

    def run(*rows):
        content = export(WOOCOMMERCE, rows).encode()
        report = import_products(
            merchant=merchant, content=content, actor="ann", now=timezone.now()
        )
        assert report.errors == []
        assert "lack a name" not in str(report.notes)
        return dict(Product.objects.filter(merchant=merchant).values_list("sku", "is_active"))

    expanded = {"RED:s": True, "RED:m": True, "RED:l": True}
    assert run(PARENT, RED) == expanded

    Product.objects.create(merchant=merchant, sku="RED", name="Apron - Red", unit_amount=4000)
    assert run(PARENT, RED, RED_M) == expanded | {"RED": False, "RED:m": False, "RED-M": True}


@pytest.mark.fast
def test_names_the_value_of_an_any_option():
    products, notes = woocommerce(ANY, RED, PARENT)

    assert products["RED:m"]["name"] == "Apron - Red - M"
    assert products["RED:m"]["options"] == {"Colour": "Red", "Size": "M"}
    assert products["wc-23:blue:l"]["name"] == "Apron - Blue / L"
    assert 'an "Any" option, which become one product for each value: 2' in notes


@pytest.mark.parametrize(
    ("rows", "skus"),
    [
        ([PARENT, RED, RED_M], "RED:s RED:l RED-M"),
        ([PARENT, RED, RED_M | {"parent": "id:99"}], "RED:s RED:m RED:l RED-M"),
        ([PARENT | {"sku": "A"}, RED, RED_M | {"parent": "A"}], "RED:s RED:l RED-M"),
        ([PARENT | {"value2": "S"}, ANY, RED], "wc-23:blue:s RED:s"),
        ([PARENT | {"value2": "S"}, ANY, RED | {"published": "0"}], "wc-23:red:s wc-23:blue:s"),
        ([PARENT | {"value2": r"1\,5 m, Big &amp; tall, 1\,5 m"}, RED], "RED:1-5-m RED:big-tall"),
        ([PARENT | {"value2": "S"}, RED | {"sku": "R" * 100}], "wc-21:s"),
        ([PARENT | {"value2": "S"}, RED | {"sku": '="007"'}], "007:s"),
        (
            [PARENT | {"value2": "S"}, ANY | {"name1": "Size", "name2": "Colour"}],
            "wc-23:red:s wc-23:blue:s",
        ),
    ],
)
def test_sells_each_combination_once(rows, skus):
    assert list(woocommerce(*rows)[0]) == skus.split()


@pytest.mark.parametrize(
    "parent", [{"id": "99"}, {"value2": ""}, {"name2": "Fit"}, {"value2": "x" * 150}]
)
def test_does_not_sell_an_any_option_without_its_values(parent):
    products, notes = woocommerce(PARENT | parent, RED)

    assert products == {}
    assert "which are not sold: 1 (row 3)" in notes


@pytest.mark.sample("20000-rows0", "300-rows3", "387-rows2")
@pytest.mark.parametrize(
    ("values", "rows"),
    [
        (20_000, [ANY]),
        (300, [ANY, ANY | {"id": "24"}]),
        (387, [ANY, *[POT] * 300]),
        (300, [ANY | {"images": "x" * 100_000}]),
    ],
)
def test_refuses_a_small_file_that_expands_too_far(values, rows):
    listed = ",".join(map(str, range(values)))

    with pytest.raises(UnreadableFile, match="Any"):
        woocommerce(PARENT | {"value1": listed, "value2": listed}, *rows)


@pytest.mark.fast
@pytest.mark.parametrize("cells", [{"price": "soon"}, {"count": "some"}, {"sku": "1.23E+12"}])
def test_reports_an_error_once_for_its_row(cells):
    content = export(WOOCOMMERCE, [PARENT, RED | cells]).encode()

    file = read_products(content, currency="usd", progress=lambda *_: None)

    assert (len(file.rows), [problem.row for problem in file.problems]) == (0, [3])


@pytest.mark.parametrize(
    ("count", "rows", "stock"),
    [
        ("10", [sized("S"), sized("M"), sized("L", count="parent")], {"L": 4, "M": 3, "S": 3}),
        ("1", [sized("S"), sized("M")], {"M": 1, "S": 0}),
        ("'-2", [sized("S"), sized("M")], {"M": 0, "S": 0}),
        ("10", [sized("S"), sized("M", published="0"), sized("L", price="")], {"S": 10}),
        ("10", [sized("S"), sized("M", count="7"), sized("L", in_stock="0")], {"S": 10, "M": 7}),
        ("10", [RED, RED_M], {"RED-M": 4, "RED:l": 3, "RED:s": 3}),
        ("", [RED | {"count": "5"}], {"RED:l": 2, "RED:m": 2, "RED:s": 1}),
    ],
)
def test_divides_a_shared_count_in_any_row_order(count, rows, stock):
    rows = [PARENT | {"count": count}, *rows]

    products, notes = woocommerce(*rows)

    counts = {sku: values["stock"] for sku, values in products.items()}
    assert counts == dict.fromkeys(products, 0) | stock
    assert "share a count, which is divided" in notes
    assert woocommerce(*reversed(rows))[0] == products

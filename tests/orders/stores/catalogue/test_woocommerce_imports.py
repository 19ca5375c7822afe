"""Import WooCommerce's exports into a catalogue, more than once."""

import pytest
from django.utils import timezone

from orders.stores.catalogue.product_import.importer import import_products
from orders.stores.catalogue.storefront import Catalogue
from tests.orders.stores.catalogue.test_chosen_columns import without
from tests.orders.stores.catalogue.test_shop_exports import APRON, POT, SMALL, WOOCOMMERCE

LARGE = SMALL | {"id": "22", "name": "Apron - L", "value1": "L", "price": "59"}


@pytest.fixture
def run(merchant):
    def run(*rows, only=WOOCOMMERCE):
        content = without(WOOCOMMERCE.keys() - only, *rows).encode()
        report = import_products(
            merchant=merchant, content=content, actor="merchant:ann", now=timezone.now()
        )
        assert report.errors == []
        products = merchant.products.filter(is_active=True).order_by("sku")
        return list(products.values_list("sku", "shop_sku", "unit_amount"))

    return run


def test_rows_that_share_a_sku_each_sell_under_a_stable_one(run):
    parent, small, large = APRON | {"count": "9"}, SMALL | {"sku": "AP"}, LARGE | {"sku": "AP"}
    run(parent, small)

    expected = [("AP", "AP", 4000), ("wc-22", "AP", 5900)]
    assert run(parent, small, large) == expected
    assert run(parent, small, large, only=WOOCOMMERCE.keys() - {"id"}) == expected
    assert run(large, small, parent) == expected


def test_any_variations_that_share_a_sku_keep_theirs(run):
    rows = [APRON | {"name2": "Print", "value2": "Cat"}]
    rows += [row | {"sku": "AP", "name2": "Print"} for row in (SMALL, LARGE)]

    assert run(*rows) == run(*rows) == [("wc-21:cat", "AP", 4000), ("wc-22:cat", "AP", 5900)]


@pytest.mark.parametrize("only", [{"sku", "name", "price"}, {"id", "name", "price"}])
def test_chosen_columns_update_the_products_of_a_complete_export(run, only):
    parent = APRON | {"sku": "AP"}
    run(parent, SMALL, POT)

    products = run(parent, SMALL | {"price": "5"}, POT | {"price": "6"}, only=only)

    assert products == [("POT", "", 600), ("wc-21", "AP", 500)]


def test_a_list_of_counts_can_include_parents(run):
    rows = APRON | {"sku": "AP"}, SMALL | {"sku": "AP-S"}

    assert run(*rows) == run(*rows, only={"sku", "count"})


def test_an_any_variation_is_updated_without_its_attributes(run, merchant):
    parent, variation = APRON | {"name1": "Size", "value1": "S, L"}, SMALL | {"value1": ""}
    run(parent, variation)

    products = run(variation | {"price": "5", "count": "7"}, only={"id", "name", "price", "count"})

    assert products == [("wc-21:l", "", 500), ("wc-21:s", "", 500)]
    run(variation | {"count": ""}, only={"id", "in_stock", "count"})
    assert sorted(merchant.products.values_list("stock", flat=True)) == [3, 4]


def test_a_hidden_product_is_found_only_by_its_sku(run, merchant):
    def found(**arguments):
        return [product.sku for product in Catalogue(merchant).find_products(**arguments).products]

    run(APRON | {"visibility": "hidden"}, SMALL, POT)
    run(SMALL, only={"id", "price"})

    assert (found(), found(query="apron"), found(query="aprn")) == (["POT"], [], [])
    assert found(sku="wc-21") == found(query="wc-21") == ["wc-21"]
    run(APRON | {"visibility": "search"}, SMALL)
    assert found(query="apron") == ["wc-21"]


def test_rows_that_chosen_columns_cannot_identify_are_skipped(run):
    rows = [POT, POT | {"id": "8", "sku": "POT-2"}, POT | {"id": "9", "sku": "LID", "name": "Lid"}]
    rows.append(POT | {"id": "10", "sku": "PAN", "name": "Pan", "price": ""})

    assert (
        run(*rows)
        == run(*rows, only={"id", "name", "price"})
        == run(*rows, only={"id", "sku", "count"})
    )

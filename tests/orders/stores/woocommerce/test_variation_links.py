"""Links that select a variation, from an export and from a connected store."""

import pytest

from orders.stores.woocommerce.catalogue.listed_products import listed_variants
from orders.stores.woocommerce.catalogue.variation_links import variation_link
from tests.orders.stores.catalogue.test_shop_exports import APRON, SMALL, WOOCOMMERCE, export, read

PAGE = "https://loom.test/apron/"


@pytest.mark.parametrize(
    ("name", "value", "query"),
    [
        ("pa_Matière", "Chêne", "?attribute_pa_matiere=Ch%C3%AAne"),
        ("Długość", "A+ & B", "?attribute_dlugosc=A%2B%20%26%20B"),
        ("Größe (EU)", "S", "?attribute_grose-eu=S&attribute_groesse-eu=S"),
        ("色", "S", "?attribute_%25e8%2589%25b2=S"),
        ("Size", "S" * 2000, ""),
    ],
    ids=range(5),
)
def test_spells_an_attribute_as_wordpress_does(name, value, query):
    assert variation_link(PAGE, [(name, value)]) == PAGE + query


def exported(*rows):
    headings = WOOCOMMERCE | {"global1": "Attribute 1 global", "global2": "Attribute 2 global"}
    return read(export(headings, rows), shop_url="https://loom.test")


def test_an_export_selects_global_local_and_any_attributes():
    products, _ = exported(
        APRON | {"name2": "Print", "value2": "Cat, Dog"},
        SMALL | {"global1": "1", "name2": "Print", "global2": "0"},
    )

    assert [product["url"] for product in products.values()] == [
        f"https://loom.test/?p=20&attribute_pa_size=S&attribute_print={value}"
        for value in ("Cat", "Dog")
    ]


def test_an_export_decodes_a_non_latin_attribute_and_warns_about_its_link():
    products, notes = exported(APRON, SMALL | {"name1": "pa_色", "value1": "%e8%b5%a4"})

    assert products["wc-21"]["options"] == {"色": "赤"}
    assert "may not select" in notes


def test_a_store_adds_any_attributes_to_its_permalink():
    size = {"id": 3, "name": "Size", "slug": "pa_fit", "variation": True, "options": ["S"]}
    parent = {"id": 20, "sku": "", "name": "Apron", "attributes": [size]}
    record = {"id": 21, "sku": "", "price": "9", "status": "publish", "purchasable": True}
    record |= {"manage_stock": False, "stock_status": "instock"}
    record["permalink"] = f"{PAGE}?attribute_pa_dye=%25e8%25b5%25a4"

    assert [product.url for product in listed_variants(record, parent, "usd")] == [
        f"{PAGE}?attribute_pa_dye=%e8%b5%a4&attribute_pa_fit=S"
    ]

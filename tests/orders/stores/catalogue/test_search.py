"""The search vector, and its compatibility with release 0.3.0."""

from importlib import import_module
from types import SimpleNamespace

import pytest
from django.db import connection, transaction
from django.db.models import F

from orders.core import paging
from orders.errors import Invalid
from orders.models import Product
from orders.models.catalogue import product_words
from orders.stores.catalogue.storefront import Catalogue, search_products

pytestmark = pytest.mark.slow

NAMES = {
    "Müller's Café-Crème": ["muller", "MUELLER", "muel", "müllers", "cafecreme", "crème"],
    "Kuehn Größe ØL": ["kühn", "kuhn", "grosse", "GRÖSSE", "ol", "oel"],
    "ЧАЙНИК Ёлка": ["чайник", "Чай", "елка"],
    "ΚΑΦΈΣ İstanbul Łódź": ["καφες", "istanbul", "lodz"],
    "抹茶 ラテ 500ml": ["抹茶", "茶", "茶ラテ", "500"],
    "\uff34\uff25\uff21 soft\xadhyphen 1.5L a.b@shop.example": ["tea", "softhyphen", "1.5l", "15l"],
    f"It\u2019s 100% \\ 'odd' {'x' * 70}": ["its", "100%", "'odd'", "x" * 70],
}


def found(merchant, query, **options):
    page = Catalogue(merchant).find_products(query=query, **options)
    return [product.sku for product in page.products]


def without_triggers(statement, *parameters):
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("ALTER TABLE orders_product DISABLE TRIGGER USER")
        cursor.execute(statement, parameters)
        cursor.execute("ALTER TABLE orders_product ENABLE TRIGGER USER")


class TestVector:
    def test_has_every_term_and_match_of_the_previous_release(self, merchant, add):
        for number, (name, queries) in enumerate(NAMES.items()):
            product = add(Product, sku=f"Ä/{number}", name=name, unit_amount=1)
            product.refresh_from_db()

            assert set(product_words(merchant.id, product.sku, name).split()) <= set(
                product.search.split()
            )
            for query in queries:
                assert found(merchant, query) == [product.sku], query

    def test_follows_a_change_that_bypasses_the_model(self, merchant, add):
        add(Product, sku="A", name="Mug", unit_amount=1)
        changes = {
            "name": "Jug",
            "description": "Glazed",
            "brand": "Oakley",
            "category": "Kitchen",
            "options": {"Finish": "Matt"},
        }

        for field, value in changes.items():
            merchant.products.update(**{field: value})
            assert found(merchant, "matt" if field == "options" else value) == ["A"]
        assert found(merchant, "mug") == []

    def test_replaces_the_vector_that_the_previous_release_writes(self, merchant, add):
        add(Product, sku="A", name="Mug", unit_amount=1)

        merchant.products.update(search=product_words(merchant.id, "A", "Mug"))

        assert found(merchant, "mugs") == ["A"]

    def test_is_rebuilt_by_the_backfill_but_not_by_a_sale(self, merchant, add, monkeypatch):
        for sku in "ABC":
            add(Product, sku=sku, name="Mug", unit_amount=1, stock=5)
        old = product_words(merchant.id, "", "Mug")
        statement = "UPDATE orders_product SET search = %s::tsvector WHERE merchant_id = %s"
        without_triggers(statement, old, merchant.id)
        migration = import_module("orders.migrations.0142_backfill_product_search")
        monkeypatch.setattr(migration, "BATCH_SIZE", 2)

        merchant.products.update(stock=F("stock") - 1, name=F("name"))
        assert (found(merchant, "mug"), found(merchant, "mugs")) == (["A", "B", "C"], [])

        migration.backfill(None, SimpleNamespace(connection=connection))
        assert found(merchant, "mugs") == ["A", "B", "C"]


class TestRanking:
    def test_puts_a_sku_before_names_labels_prefixes_and_descriptions(self, merchant, add):
        add(Product, sku="1", name="Hat", description="Not a cap.", unit_amount=1)
        add(Product, sku="2", name="Cappuccino", unit_amount=1)
        add(Product, sku="3", name="Beanie", category="Caps", unit_amount=1)
        add(Product, sku="4", name="Blue cap", unit_amount=1)
        add(Product, sku="5", name="Caps", unit_amount=1)
        add(Product, sku="CAP", name="A thing to wear", unit_amount=1)

        assert found(merchant, "cap") == ["CAP", "5", "4", "3", "2", "1"]
        assert search_products(merchant, "cap").count() == 6

    def test_continues_in_sku_order_from_a_cursor_of_the_previous_release(self, merchant, add):
        for sku, name in {"A": "Mug", "B": "Big blue mug", "C": "Pen", "D": "Mug"}.items():
            add(Product, sku=sku, name=name, unit_amount=1)

        assert found(merchant, "mug", cursor=paging.spell_cursor("product", ["A"])) == ["B", "D"]

    @pytest.mark.parametrize(
        "position", [["1", "A"], ["9", "0", "A"], ["1", "9" * 30, "A"], ["1", "0", "\0"]]
    )
    def test_rejects_a_cursor_that_it_did_not_issue(self, merchant, position):
        with pytest.raises(Invalid):
            found(merchant, "mug", cursor=paging.spell_cursor("product", position))

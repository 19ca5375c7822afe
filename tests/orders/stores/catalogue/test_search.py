"""The search vector, and the ranking of its matches."""

from importlib import import_module
from types import SimpleNamespace

import pytest
from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from orders import search_words
from orders.core import paging
from orders.errors import Invalid
from orders.models import Product
from orders.stores.base import ProductFilter
from orders.stores.catalogue.search import search_products
from orders.stores.catalogue.storefront import Catalogue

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


def product_words(merchant_id, sku, name):
    """Return the terms that 0.3.0 stored. Staff's search for the start of a word uses them."""
    texts = (sku, *name.split()) if name.isascii() else (sku, name)
    return search_words.vector(merchant=merchant_id, texts=texts, ids=(), raw_terms=())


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

    def test_has_the_tags(self, merchant, add):
        add(Product, sku="A", name="Wreath", tags=["funeral", "Weiße Blüten"], unit_amount=1)
        for query in ("funeral wreaths", "funreal", "blüten"):
            assert found(merchant, query) == ["A"]

        merchant.products.update(tags=["wedding"])
        assert (found(merchant, "weddnig"), found(merchant, "funeral")) == (["A"], [])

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
        add(Product, sku="1", name="Hat", description="Not a fez.", unit_amount=1)
        add(Product, sku="2", name="Fezzan", unit_amount=1)
        add(Product, sku="3", name="Beanie", category="Fez", unit_amount=1)
        add(Product, sku="4", name="Blue fez", unit_amount=1)
        add(Product, sku="5", name="Fez", unit_amount=1)
        add(Product, sku="FEZ", name="A thing to wear", unit_amount=1)

        assert found(merchant, "fez") == ["FEZ", "5", "4", "3", "2", "1"]
        assert search_products(merchant, "fez").count() == 6

    @pytest.mark.parametrize(
        "position",
        [
            ["A"],
            ["1", "0", "A"],
            ["99", "0", "A", "0"],
            ["1", "9" * 30, "A", "0"],
            ["1", "0", "\0", "0"],
        ],
    )
    def test_rejects_a_cursor_that_it_did_not_issue(self, merchant, position):
        with pytest.raises(Invalid):
            found(merchant, "mug", cursor=paging.encode_cursor("product", position))

    def test_finds_the_variants_of_a_shops_sku(self, merchant, add):
        for sku in "ABC":
            add(Product, sku=sku, name="Clog", unit_amount=1)
        merchant.products.exclude(sku="B").update(shop_sku="CL-7")

        assert found(merchant, "cl-7") == ["A", "C"]


class TestNearResults:
    def test_have_pages_of_their_own(self, merchant, add):
        add(Product, sku="A", name="Pan", description="Copper.", unit_amount=1)
        for sku, name in {"B": "Copper pot", "C": "Copper jug", "D": "Hopper"}.items():
            add(Product, sku=sku, name=name, unit_amount=1)

        for query, near in (("coper", True), ("copper", False)):
            pages = [Catalogue(merchant).find_products(query=query, limit=1)]
            while cursor := pages[-1].next_cursor:
                pages.append(Catalogue(merchant).find_products(query=query, limit=1, cursor=cursor))
            assert [(p.products[0].sku, p.near) for p in pages] == [(sku, near) for sku in "BCA"]

    def test_put_names_before_tags_and_prefer_more_of_the_query(self, merchant, add):
        add(Product, sku="A", name="Tick", tags=["clock"], unit_amount=1)
        add(Product, sku="B", name="Oak clock", unit_amount=1)
        add(Product, sku="C", name="Tin clock", description="For a kitchen.", unit_amount=1)

        assert found(merchant, "colck") == ["B", "C", "A"]
        assert found(merchant, "quiet clock for the kitchen") == ["C", "B", "A"]

    def test_use_only_the_merchants_own_words(self, merchant, add, rival):
        Product.objects.create(merchant_id=rival.id, sku="R", name="Copper", unit_amount=1)
        add(Product, sku="A", name="Pan", description="Copper.", unit_amount=1)
        assert found(merchant, "coper") == []

        merchant.products.update(name="Copper pan")
        assert found(merchant, "coper") == ["A"]

    def test_include_products_from_before_the_upgrade(self, merchant, add):
        add(Product, sku="A", name="Pan", unit_amount=1)
        statement = "UPDATE orders_product SET name = 'Copper 25cm' WHERE merchant_id = %s"
        without_triggers(statement, merchant.id)

        migration = import_module("orders.migrations.0190_backfill_product_words")
        migration.backfill(None, SimpleNamespace(connection=connection))

        assert found(merchant, "coper 25 cm") == ["A"]

    def test_need_the_extension_only_for_several_typos_in_a_word(self, merchant, add):
        add(Product, sku="A", name="Copper necklace", unit_amount=1)
        migration = import_module("orders.migrations.0188_product_words")

        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute("DROP EXTENSION pg_trgm; CREATE SCHEMA elsewhere")
            # This role has no privilege on the database.
            cursor.execute("SET LOCAL ROLE pg_database_owner")
            cursor.execute(migration.ADD_TRIGRAMS)
            cursor.execute("RESET ROLE")
            assert (found(merchant, "coper"), found(merchant, "neckless")) == (["A"], [])

            cursor.execute("CREATE EXTENSION pg_trgm SCHEMA elsewhere")
            assert found(merchant, "neckless") == ["A"]
            transaction.set_rollback(True)


def test_pages_through_a_common_word_with_the_shortest_names_first(merchant):
    names = [*(f"Blue fez {number}" for number in range(600)), "Red fez", "Fez", "Fezzan"]
    Product.objects.bulk_create(
        Product(merchant=merchant, sku=f"P{number}", name=name, unit_amount=1)
        for number, name in enumerate(names)
    )

    listed, cursor = [], ""
    while cursor is not None:
        page = Catalogue(merchant).find_products(query="fez", cursor=cursor, limit=50)
        listed += [product.name for product in page.products]
        cursor = page.next_cursor

    assert sorted(listed) == sorted(names)
    assert [*listed[:2], listed[-1]] == ["Fez", "Red fez", "Fezzan"]


class TestFilters:
    def test_apply_before_paging(self, merchant, add):
        for sku, price, stock in (("A", 2001, 1), ("B", 900, 0), ("C", 2000, None), ("D", 5, 1)):
            add(Product, sku=sku, name="Shirt", unit_amount=price, stock=stock)
        filters = ProductFilter(min_price=900, max_price=2000, in_stock=True)

        for query in ("", "shirt", "shrit"):
            page = Catalogue(merchant).find_products(query=query, filters=filters, limit=1)
            assert ([product.sku for product in page.products], page.next_cursor) == (["C"], None)

    def test_use_the_price_of_a_running_sale(self, merchant, add):
        sale = {"name": "Mug", "unit_amount": 3000, "sale_amount": 1000}
        add(Product, sku="A", **sale)
        add(Product, sku="B", sale_ends_at=timezone.now(), **sale)

        page = Catalogue(merchant).find_products(filters=ProductFilter(max_price=2000))

        assert [(product.sku, product.unit_amount) for product in page.products] == [("A", 1000)]

    def test_do_not_turn_a_word_into_a_typo(self, merchant, add):
        add(Product, sku="A", name="Shirt", unit_amount=3000)
        add(Product, sku="B", name="Skirt", unit_amount=1000)

        assert found(merchant, "shirt", filters=ProductFilter(max_price=2000)) == []

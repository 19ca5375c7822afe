"""Find and quote stored products."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from orders.errors import Invalid
from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from orders.stores.base import UnknownProducts
from orders.stores.catalogue import search
from orders.stores.catalogue.storefront import Catalogue
from orders.stores.quotes import Cart, CartItem

pytestmark = pytest.mark.slow


@pytest.fixture
def catalogue(merchant, add, rival):
    add(Product, sku="TEE-M", name="Black T-shirt", unit_amount=1500, stock=3)
    add(Product, sku="MUG/1", name="Café mug, black", unit_amount=900)
    add(Product, sku="OLD", name="Black cap", unit_amount=100, is_active=False)
    Product.objects.create(merchant_id=rival.id, sku="SOCK", name="Black socks", unit_amount=1)
    DiscountCode.objects.create(merchant_id=rival.id, code="RIVAL", percent_off=50)
    return Catalogue(merchant)


def skus(page):
    return [product.sku for product in page.products]


def cart(*names, **choices):
    return Cart(items=tuple(CartItem(sku=sku, quantity=2) for sku in names), **choices)


class TestFindProducts:
    @pytest.mark.parametrize("few_matches", [1, 500])
    def test_matches_the_start_of_every_word(self, catalogue, merchant, monkeypatch, few_matches):
        monkeypatch.setattr(search, "FEW_MATCHES", few_matches)
        expected = {
            "": ["MUG/1", "TEE-M"],
            "BLA": ["TEE-M", "MUG/1"],
            "black cafe": ["MUG/1"],
            "tshirt": ["TEE-M"],
            "tee-m": ["TEE-M"],
            "black socks": [],
            "'&!%\\": [],
        }

        assert {text: skus(catalogue.find_products(query=text)) for text in expected} == expected
        for text, found in expected.items():
            assert {row.sku for row in search.search_products(merchant, text)} - {"OLD"} == {*found}

    def test_matches_a_whole_sku(self, catalogue):
        assert skus(catalogue.find_products(sku="MUG/1")) == ["MUG/1"]
        assert skus(catalogue.find_products(sku="MUG")) == []

    def test_continues_after_a_deleted_product(self, catalogue, merchant):
        first = catalogue.find_products(limit=1)
        merchant.products.filter(sku="MUG/1").delete()
        second = catalogue.find_products(limit=1, cursor=first.next_cursor)

        assert (skus(first), skus(second), second.next_cursor) == (["MUG/1"], ["TEE-M"], None)

    def test_rejects_a_foreign_cursor(self, catalogue):
        with pytest.raises(Invalid):
            catalogue.find_products(cursor="2")


class TestQuote:
    def test_names_unknown_and_inactive_products(self, catalogue):
        with pytest.raises(UnknownProducts) as error:
            catalogue.quote(cart("TEE-M", "OLD", "SOCK"))

        assert error.value.skus == ("OLD", "SOCK")

    def test_needs_an_address_once_there_is_a_tax_rate(self, catalogue, add):
        assert catalogue.quote(cart("TEE-M")).messages == ()
        add(TaxRate, country="DE", percentage=19)

        assert [m.code for m in catalogue.quote(cart("TEE-M")).messages] == ["address_required"]

    def test_reads_everything_in_one_query(self, catalogue, add):
        add(TaxRate, country="US", state="NY", percentage="8.875")
        add(ShippingOption, name="Standard", amount=500)
        add(DiscountCode, code="Ten", percent_off=10)
        address = {"country": "US", "state": "NY"}

        with CaptureQueriesContext(connection) as queries:
            quote = catalogue.quote(
                cart("TEE-M", "MUG/1", address=address, discount_codes=("ten", "RIVAL"))
            )

        assert quote.total == 4800 - 480 + 500 + 240 + 144
        assert [(line.sku, line.stock) for line in quote.lines] == [("TEE-M", 3), ("MUG/1", None)]
        assert len(queries) == 1

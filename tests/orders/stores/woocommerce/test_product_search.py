"""Searching a store that is too large to read, and listing products under derived SKUs."""

from urllib.parse import parse_qs

import pytest

from orders.errors import Invalid
from orders.stores import transport
from orders.stores.woocommerce.catalogue import product_search
from tests.orders.stores.woocommerce.samples import cart
from tests.orders.stores.woocommerce.test_products import skus
from tests.orders.stores.woocommerce.test_round_trips import one_round_trip

pytestmark = pytest.mark.slow


@pytest.fixture
def large(woo, store, monkeypatch):
    """Make the store larger than one request, with more hoodies than one request returns."""
    monkeypatch.setattr(product_search, "PAGE_SIZE", 3)
    monkeypatch.setattr(product_search, "MAX_BATCHES", 2)
    for number in range(7):
        woo.add_product(
            f"H{number}",
            "1.00",
            name="Pullover" if number in (2, 5) else "Hoodie",
            categories=["Clothing > Hoodies"] if number else [],
            attributes={"Colour": "Blue" if number == 3 else "Red"},
        )
    woo.add_product("PEN-77", "1.00", name="Biro", brands=["Oakley"], tags=["School"])
    return store


class TestSearch:
    @pytest.mark.sample("20")
    @pytest.mark.parametrize("limit", [1, 20])
    def test_finds_each_match_once_in_a_large_store(self, large, limit):
        red = ["H0", "H1", "H2", "H4", "H5", "H6"]
        expected = {
            "red hoodies": red,
            "red": red,
            "blue clothing": ["H3"],
            "an oakley": ["PEN-77"],
            "pen-7": ["PEN-77"],
            "mugs": ["MUG"],
            "school": ["PEN-77"],
            "cheap biro for exams": ["PEN-77"],
            "oodi": [],
            "submarine": [],
        }

        assert {text: sorted(skus(large, query=text, limit=limit)) for text in expected} == expected

    @pytest.mark.parametrize(
        ("query", "word"), [("Biro", "biro"), ("Biros", "biro"), ("Sofa", "sofa")]
    )
    def test_asks_for_a_word_once_and_for_no_unfiltered_page(self, large, monkeypatch, query, word):
        send, requests = transport.send, []

        def record(method, url, **options):
            requests.append(parse_qs(url.partition("/products?")[2]))
            return send(method, url, **options)

        monkeypatch.setattr(transport, "send", record)
        large.find_products(query=query)

        assert [r.get("search") for r in requests if r.get("offset") == ["0"]] == [[word]]

    def test_finds_a_tag_in_one_round_trip(self, large, finished_reads):
        large.find_products(query="mug")

        with one_round_trip(requests=4):  # as a SKU, a word and a tag
            assert skus(large, query="school") == ["PEN-77"]

    def test_finds_a_misspelt_noun_beyond_the_first_batch(self, large):
        page = large.find_products(query="pulover")

        assert ([product.sku for product in page.products], page.near) == (["H2", "H5"], True)

    @pytest.mark.parametrize("cursor", ["s0-1-2-3.0", "3.0", "0.0"])
    def test_rejects_the_cursor_of_another_query(self, large, cursor):
        with pytest.raises(Invalid):
            large.find_products(query="mugs", cursor=cursor)

    def test_works_in_a_store_without_brands(self, large, proxy, proxied):
        proxy.before(lambda e: e.fail(404, "rest_no_route"), "products/brands")

        assert skus(proxied, query="mugs") == ["MUG"]


class TestDerivedSkus:
    @pytest.mark.parametrize("limit", [1, 20])
    def test_listings_and_quotes_use_the_same_skus(self, woo, store, limit):
        bare = woo.add_product("", "5.00", name="Sticker", virtual=True, tax_status="none")
        tee = woo.add_product("TEE", "", name="Tee", stock=4, options={"Size": ["S", "M"]})
        woo.add_product("RED", "9.00", parent=tee, attributes={"Colour": "Red"}, stock=2)
        blue = woo.add_product("", "9.00", parent=tee, attributes={"Colour": "Blue", "Size": "S"})
        names = ["MUG", f"wc-{bare}", "RED:s", "RED:m", f"wc-{blue}"]

        listed = store.find_products().products
        quoted = store.quote(cart(dict.fromkeys(names, 1))).lines

        assert skus(store, limit=limit) == names
        assert [store.find_products(sku=sku).products for sku in names] == [(p,) for p in listed]
        assert [(p.name, p.stock, p.held_as, p.requires_shipping) for p in listed] == [
            (line.name, line.stock, line.held_as, line.requires_shipping) for line in quoted
        ]
        assert [p.held_as for p in listed[2:]] == ["RED", "RED", f"wc-{tee}"]
        assert (listed[1].taxable, listed[3].options) == (False, {"Colour": "Red", "Size": "M"})
        assert skus(store, query="red tee, medium", limit=limit) == ["RED:m"]
        assert skus(store, query="RED", limit=limit) == ["RED:s", "RED:m"]

    def test_finds_nothing_under_a_name_that_cannot_be_bought(self, woo, store):
        pen = woo.add_product("wc-pen", "1.00")

        for sku in (f"wc-{pen}", "wc-999", "MUG:large"):
            assert skus(store, sku=sku) == []

"""Looking up and listing products."""

from dataclasses import replace

import pytest

from orders.errors import Invalid
from orders.stores.base import UnknownProducts
from orders.stores.quotes import ListedProduct
from orders.stores.woocommerce.catalogue import product_list
from tests.orders.stores.woocommerce.samples import cart

pytestmark = pytest.mark.slow

ODD_SKUS = ["A B", "A+B", "A,B", "A", "50%", "X[1]", "Ünï/çø~'é\"", "a&b=c#d?", "0", "茶"]


def skus(store, **filters):
    """Return the SKUs of all pages."""
    found, cursor = [], ""
    while cursor is not None:
        page = store.find_products(cursor=cursor, **filters)
        found += [product.sku for product in page.products]
        cursor = page.next_cursor
    return found


def add_shirt(woo, sku="TEE", **fields):
    parent = woo.add_product(sku, "", name="Shirt", **fields)
    for size in "SML":
        woo.add_product(f"{sku}-{size}", "20.00", parent=parent, attributes={"Size": size})
    return parent


class TestBySku:
    def test_finds_exactly_the_product_with_an_odd_sku(self, woo, store):
        for price, sku in enumerate(ODD_SKUS, 1):
            woo.add_product(sku, f"{price}.00")

        quote = store.quote(cart(dict.fromkeys(ODD_SKUS, 1)))

        assert [line.unit_amount for line in quote.lines] == list(range(100, 1100, 100))
        assert [skus(store, sku=sku) for sku in ODD_SKUS] == [[sku] for sku in ODD_SKUS]

    def test_searches_for_a_sku_that_wordpress_would_rewrite(self, woo, proxy, proxied):
        woo.add_product("SALE%20OFF", "1.00")
        woo.add_product("SALE", "2.00")

        assert skus(proxied, sku="SALE%20OFF") == ["SALE%20OFF"]
        assert {e.query["search_sku"] for e in proxy.exchanges if e.route == "products"} == {"SALE"}

    def test_hides_a_drafts_variation_that_only_the_keys_user_can_buy(self, woo, proxy, proxied):
        add_shirt(woo, status="draft")
        proxy.after(lambda e: e.respond([e.json()[0] | {"purchasable": True}]), "products")

        assert skus(proxied, sku="TEE-M") == []

    def test_returns_plain_text_and_minor_units(self, woo, store):
        woo.configure(currency="JPY", decimals=0)
        woo.add_product("TEA", "1200", name="Tea &amp; cake &#8211; 2", sale_price="900", stock=3)

        [tea] = store.find_products(sku="TEA").products

        assert tea.url.startswith(f"{woo.url}/product/tea-")
        assert replace(tea, url="") == ListedProduct(
            sku="TEA",
            name="Tea & cake \u2013 2",
            currency="jpy",
            unit_amount=900,
            regular_amount=1200,
            stock=3,
        )

    def test_does_not_sell_products_that_a_visitor_cannot_buy(self, woo, store):
        woo.add_product("DRAFT", "1.00", status="draft")
        woo.add_product("PRIVATE", "1.00", status="private")
        woo.add_product("UNPRICED", "")
        woo.add_product("LOCKED", "1.00", post_password="x")
        add_shirt(woo)
        add_shirt(woo, "OLD", status="draft")

        for sku in [
            "mug",
            "MUG,X",
            "NONE",
            "DRAFT",
            "PRIVATE",
            "UNPRICED",
            "LOCKED",
            "TEE",
            "OLD-M",
        ]:
            assert skus(store, sku=sku) == []
            with pytest.raises(UnknownProducts) as failure:
                store.quote(cart({"MUG": 1, sku: 1}))
            assert failure.value.skus == (sku,)

    @pytest.mark.parametrize(
        ("fields", "stock"),
        [
            ({}, None),
            ({"in_stock": False}, 0),
            ({"stock": -2}, 0),
            ({"stock": 0, "backorders": "notify"}, None),
        ],
    )
    def test_reports_the_stock_that_can_be_sold(self, woo, store, fields, stock):
        woo.add_product("PEN", "1.00", **fields)

        assert store.find_products(sku="PEN").products[0].stock == stock


class TestListing:
    @pytest.mark.parametrize("limit", [1, 2, 20])
    def test_pages_through_products_and_variations(self, woo, store, monkeypatch, limit):
        monkeypatch.setattr(product_list, "PAGE_SIZE", 2)
        large = woo.add_product("", "5.00", parent=add_shirt(woo), attributes={"Size": "XL"})
        woo.add_product("HIDDEN", "1.00", catalog_visibility="hidden")
        woo.add_product("DRAFT", "1.00", status="draft")
        bare = woo.add_product("", "1.00", name="No SKU")
        woo.add_product("PEN", "1.00")
        shirts = ["TEE-S", "TEE-M", "TEE-L", f"wc-{large}"]

        assert skus(store, limit=limit) == ["MUG", *shirts, f"wc-{bare}", "PEN"]

    def test_ends_a_page_early_among_many_variable_products(self, woo, store, monkeypatch):
        monkeypatch.setattr(product_list, "MAX_VARIABLE_PRODUCTS", 1)
        add_shirt(woo)
        add_shirt(woo, "TOP")

        assert len(store.find_products().products) == 4
        assert len(skus(store)) == 7

    def test_returns_a_partial_page_when_the_store_stops_responding(self, woo, store):
        add_shirt(woo)
        woo.fault("drop_before", route=f"products/{add_shirt(woo, 'TOP')}/variations")

        assert skus(store) == ["MUG", "TEE-S", "TEE-M", "TEE-L", "TOP-S", "TOP-M", "TOP-L"]

    def test_lists_each_choice_of_an_open_variation(self, woo, store):
        woo.add_product("TEE-ANY", "20.00", parent=add_shirt(woo))

        assert skus(store)[4:] == ["TEE-ANY:s", "TEE-ANY:m", "TEE-ANY:l"]

    @pytest.mark.fast
    def test_searches_names_and_exact_skus(self, woo, store):
        add_shirt(woo)

        assert skus(store, query="blue mug") == ["MUG"]
        assert skus(store, query="shirt") == ["TEE-S", "TEE-M", "TEE-L"]
        assert [p.name for p in store.find_products(query="TEE-M").products] == ["Shirt - M"]

    def test_rejects_a_foreign_cursor(self, store):
        with pytest.raises(Invalid):
            store.find_products(cursor="abc")

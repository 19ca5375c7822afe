"""Tax classes in prices, imports and the merchant's warnings."""

import pytest
from django.utils import timezone

from orders.models import Merchant, Product, ShippingOption
from orders.pages.setup.progress import setup_progress
from orders.stores.catalogue.product_import.importer import import_products
from tests.orders.stores.catalogue.test_pricing import DOWNLOAD, VAT, percent, problems, quote, rate
from tests.support.shops.german_shop import add_rate, buy, open_roastery
from tests.support.shops.users import member_of

REDUCED = {"tax_class": "reduced"}
BEANS, MUGS = (1500, 2, REDUCED), (900, 2)
POST = [ShippingOption(id="post", amount=480)]
INCLUDED = {"included_in_prices": True}
WITH_SHIPPING = INCLUDED | {"applies_to_shipping": True}


@pytest.mark.parametrize(
    ("lines", "flags", "codes", "total", "taxes"),
    [
        ([BEANS, MUGS], WITH_SHIPPING, [], 5280, [("7", 3084, 216), ("19", 1664, 316)]),
        ([BEANS, MUGS], WITH_SHIPPING, [percent(10)], 4800, [("7", 2803, 197), ("19", 1512, 288)]),
        ([BEANS, MUGS], WITH_SHIPPING, [percent(100)], 480, [("7", 280, 20), ("19", 151, 29)]),
        ([BEANS], WITH_SHIPPING, [], 3480, [("7", 3253, 227)]),
        (
            [BEANS, (*MUGS, DOWNLOAD)],
            WITH_SHIPPING,
            [],
            5280,
            [("7", 3253, 227), ("19", 1513, 287)],
        ),
        ([BEANS], INCLUDED, [], 3480, [("7", 2804, 196), ("19", 403, 77)]),
        ([BEANS, MUGS], {}, [], 5490, [("7", 3000, 210), ("19", 1916, 364)]),
        ([(900, 2, {"tax_class": "books"})], INCLUDED, [], 2280, [("19", 1916, 364)]),
    ],
)
def test_each_class_has_its_rate_and_its_share_of_shipping(lines, flags, codes, total, taxes):
    rates = [VAT, rate("7", **REDUCED, **flags)]

    result = quote(lines, to="DE", rates=rates, shipping=POST, codes=codes)

    assert [(line.rate, line.base, line.amount) for line in result.tax_lines] == taxes
    assert (result.total, result.tax_amount) == (total, sum(tax for *_, tax in taxes))


def test_a_product_that_none_of_its_regions_rates_covers_is_not_sold():
    rates = [rate("7", **REDUCED)]

    assert problems(quote([BEANS], to="DE", rates=rates)) == []
    assert problems(quote([BEANS, MUGS], to="DE", rates=rates)) == ["item_unavailable"]


def test_a_states_standard_rate_replaces_all_of_its_countrys():
    rates = [rate("21", "ES"), rate("10", "ES", **REDUCED), rate("0", "ES", state="CN")]

    assert [quote([BEANS], to=to, rates=rates).tax_amount for to in ("ES/MD", "ES/CN")] == [300, 0]


def test_a_purchase_uses_the_classes_set_through_the_api(acme):
    order = buy(open_roastery(acme), discount_codes=["TEN"])

    assert (order.amount_total, order.checkout.tax_amount) == (4800, 485)
    duplicate = {"country": "DE", "percentage": "5", "tax_class": " Reduced rate"}
    response = acme.call("POST", f"/merchants/{acme.id}/tax-rates", duplicate, role="merchant")
    assert "already" in response.json()["detail"]


WOO = "ID,Type,SKU,Name,Regular price,Tax status,Tax class,Parent\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("content", "classes", "note"),
    [
        ("sku,tax_class\nBEANS,\nMUG,Reduced", ["reduced", "reduced"], "keep their tax_class"),
        ("sku;Steuerklasse\nBEANS;Standard\nMUG;Ermäßigt", ["", "ermäßigt"], "has no rate"),
        ("URL handle,SKU,Tax class\nb,BEANS,Food.\nb,MUG,", ["food", "food"], ""),
        ("sku,name,price\nTEA,Tea,4", ["reduced", "", ""], "without a tax class"),
        (
            (
                f"{WOO}1,simple,BEANS,B,15,taxable,,\n2,variable,M,M,,taxable,reduced-rate,\n"
                "3,variation,MUG,M,9,taxable,parent,M"
            ),
            ["", "reduced"],
            "",
        ),
        (f"{WOO}3,variation,BEANS,B,9,taxable,parent,gone", ["reduced", ""], ""),
        (
            "Handle,Title,Variant SKU,Price,Variant Tax Code\nb,B,BEANS,15,\nm,M,MUG,9,PF05",
            ["reduced", "pf05"],
            "has no rate",
        ),
        (
            "URL handle,Title,SKU,Price,Tax code,Steuerklasse\nm,M,MUG,9,,reduced",
            ["reduced", "reduced"],
            "",
        ),
    ],
)
def test_imports_read_the_class(acme, content, classes, note):
    merchant = Merchant.objects.get(id=open_roastery(acme).id)

    report = import_products(
        merchant=merchant, content=content.encode(), actor="system:test", now=timezone.now()
    )

    assert report.errors == []
    assert [product.tax_class for product in merchant.products.order_by("sku")] == classes
    assert note in " ".join(report.notes)


@pytest.mark.slow
class TestWarnings:
    @pytest.mark.sample("/orders/setup")
    @pytest.mark.parametrize("page", ["/orders/setup", "/orders/store/tax-rates"])
    def test_follow_the_rates_of_a_country_that_gets_deliveries(self, acme, page):
        manager = member_of(open_roastery(acme), "manager")
        assert "no tax rate for Austria (AT)." in manager.see(page)

        add_rate(acme, "AT", "10", **REDUCED)
        assert "cannot be sold to AT" in manager.see(page)

        add_rate(acme, "AT", "20")
        assert "Check your tax rates" not in manager.see(page)

        Product.objects.filter(merchant=acme.id, sku="MUG").update(tax_class="books")
        add_rate(acme, "DE", "7", tax_class="books", included_in_prices=False)
        assert "“books” has no rate in AT," in manager.see(page)
        assert "only some of the rates in DE" in manager.see(page)

    def test_name_the_countries_that_a_worldwide_option_has_delivered_to(self, acme):
        manager = member_of(open_roastery(acme), "manager")
        ShippingOption.objects.filter(merchant=acme.id).update(countries=[])
        assert "You deliver to every country" in manager.see("/orders/setup")

        buy(acme, "AT")

        assert "no tax rate for Austria (AT)." in manager.see("/orders/setup")

    def test_setup_lists_shipping_and_tax_until_they_are_done(self, acme):
        merchant = Merchant.objects.get(id=open_roastery(acme).id)
        ShippingOption.objects.filter(merchant=acme.id).delete()
        assert {("shipping", "To do"), ("tax", "To do")} <= setup_progress(merchant).states.items()

        ShippingOption.objects.create(merchant_id=acme.id, amount=0, countries=["DE"])

        assert {("shipping", "Done"), ("tax", "Done")} <= setup_progress(merchant).states.items()

"""A product is not sold without its tax rate, or once the shop has no shipping option left."""

from importlib import import_module
from io import StringIO

import pytest
from django.apps import apps
from django.core.management import call_command
from django.urls import reverse

from orders.models import Merchant, Order, Product, ShippingOption, TaxRate
from orders.stores.catalogue.tax_warnings import tax_warnings
from orders.stores.registry import storefront_for
from sarvex.doctor.upgrade import check_upgrade_steps
from tests.orders.pages.store.rows import BASE, submit
from tests.orders.stores.feeds import test_export as feeds
from tests.orders.ui.spending.pages import text
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.buyers.buyer import add_public_keys
from tests.support.shops.german_shop import add, add_rate
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_download, add_product, create_cart, items, open_cart
from tests.support.shops.users import member_of

BERLIN = {"name": "Eva Roth", "line1": "Ring 1", "city": "Berlin", "postal_code": "10115"}
DETAILS = {"shipping_address": BERLIN | {"country": "DE"}, "buyer": {"email": "eva@example.com"}}
ENTRY_POINT_CASES = [
    pytest.param(name, marks=() if name == "rest" else pytest.mark.slow) for name in ENTRY_POINTS
]


def delete(shop, collection, entry):
    response = shop.call(
        "DELETE", f"/merchants/{shop.id}/{collection}/{entry['id']}", role="merchant"
    )
    assert response.status == 200, response.content


def errors(shop, line_items=None, **fields):
    messages = create_cart(shop, line_items, **fields).json()["messages"]
    return [(each["code"], each["message"]) for each in messages if each["type"] == "error"]


def link_page(shop):
    add_public_keys(shop)
    form = {"intent": "a" * 32, "quantity:MUG": "1"}
    return member_of(shop, "manager").send("/orders/payment-links/new", form).text


def is_paid(shop, line_items=None, **fields):
    return shop.complete(open_cart(shop, line_items, **fields), new_key()).status == 200


class TestTaxClassWithoutARate:
    ERROR = ("item_unavailable", "MUG: The store has not set its tax rate for this product.")

    @pytest.fixture
    def shop(self, acme):
        feeds.add(acme, "MUG", tax_class="reduced", group="mug")
        feeds.add(acme, "BIG", group="mug")
        feeds.add(acme, "FREE", tax_class="exempt", taxable=False, group="mug")
        return acme

    def test_is_not_sold_until_it_has_one(self, shop):
        add_rate(shop, "DE", "19")
        assert errors(shop, **DETAILS) == [self.ERROR]

        add_rate(shop, "DE", "7", tax_class="reduced")
        assert is_paid(shop, **DETAILS)

    @pytest.mark.parametrize("entry_point", ENTRY_POINT_CASES)
    def test_stops_a_cart_that_is_already_priced(self, shop, entry_point):
        add_rate(shop, "DE", "19")
        rate = add_rate(shop, "DE", "19", tax_class="reduced")  # the total will not change
        checkout_id = open_cart(shop, role="merchant", **DETAILS)
        delete(shop, "tax-rates", rate)

        result = ENTRY_POINTS[entry_point](shop).complete(checkout_id)

        assert "has not set its tax rate" in result.response.content.decode()
        assert not shop.provider().payments()

    @pytest.mark.slow
    def test_is_not_sold_untaxed_to_another_country(self, shop):
        add_rate(shop, "AT", "20")

        assert errors(shop, **DETAILS) == [self.ERROR]

    @pytest.mark.slow
    def test_is_sold_untaxed_by_a_shop_without_rates(self, shop):
        add_rate(open_shop("rival"), "DE", "19")

        assert is_paid(shop)
        assert Order.objects.get(merchant=shop.id).amount_total == 2500

    @pytest.mark.sample("")
    @pytest.mark.slow
    @pytest.mark.parametrize("query", ["", "q=mug", "q=mugg", "q=mug&max_price=5000", "sku=MUG"])
    def test_is_not_listed(self, shop, query):
        def listed():
            page = shop.call("GET", f"/merchants/{shop.id}/products?{query}").json()
            return {product["sku"] for product in page["data"]}

        before = listed()
        add_rate(shop, "DE", "19")
        add_rate(open_shop("rival"), "DE", "7", tax_class="reduced")

        assert before - listed() == {"MUG"}

    @pytest.mark.slow
    def test_is_no_variant_and_in_no_feed(self, shop, merchant):
        add_rate(shop, "DE", "19")

        variants = storefront_for(merchant).find_variants(["mug"])
        feed, _ = feeds.run(shop, "google")

        assert {each.sku for each in variants} == set(feeds.google_rows(feed)) == {"BIG", "FREE"}

    @pytest.mark.slow
    def test_tells_the_merchant_why(self, shop):
        add_rate(shop, "DE", "19")
        manager = member_of(shop, "manager")

        products = text(manager.see(f"{BASE}/products?tax_class=unrated"))

        assert "1 product is not for sale" in products
        assert "Held: 0 Not for sale" in products
        assert "not for sale until you add a rate: reduced." in manager.see(f"{BASE}/tax-rates")
        assert self.ERROR[1] in link_page(shop)

    def test_warns_once_of_each_class_that_is_active_and_taxable(self, shop):
        add_rate(shop, "DE", "19")
        for sku, fields in {
            "BOOK": {"tax_class": "books"},
            "EBOOK": {"tax_class": "books", "requires_shipping": False},
            "CAP": {},
            "OLD": {"tax_class": "old", "is_active": False},
            "GIFT": {"tax_class": "gifts", "taxable": False},
        }.items():
            Product.objects.create(merchant_id=shop.id, sku=sku, name=sku, unit_amount=1, **fields)

        warnings = tax_warnings(Merchant.objects.get(id=shop.id))

        assert warnings[0].endswith("until you add a rate: books, reduced.")


def go_live(shop):
    Merchant.objects.filter(id=shop.id).update(is_live=True)


def skip_tax(shop):
    member_of(shop, "manager").client.post(reverse("pages:skip-step"), {"step": "tax"})


def doctors_advice(shop):
    return " ".join(repr(each) for each in check_upgrade_steps() if shop.id in repr(each))


class TestLiveShopWithoutRates:
    ERROR = (
        "item_unavailable",
        "MUG: The store must first add a tax rate, which can be 0 if it charges no tax.",
    )

    @pytest.fixture
    def shop(self, acme):
        add_product(acme)
        add(acme, "shipping-options", name="DHL", amount=0)
        return acme

    def test_sells_once_a_manager_answers(self, shop):
        assert errors(shop, **DETAILS) == []

        go_live(shop)
        assert errors(shop) == errors(shop, **DETAILS) == [self.ERROR]

        skip_tax(shop)
        assert errors(shop, **DETAILS) == []

    @pytest.mark.slow
    def test_sells_once_an_operator_answers(self, shop):
        go_live(shop)
        assert f"set_merchant {shop.id} --tax-rate optional" in doctors_advice(shop)

        call_command("set_merchant", shop.id, "--tax-rate=optional", stdout=StringIO())
        assert errors(shop, **DETAILS) == []
        assert "tax" not in doctors_advice(shop)

        call_command("set_merchant", shop.id, "--tax-rate=required", stdout=StringIO())
        assert errors(shop, **DETAILS) == [self.ERROR]

    @pytest.mark.slow
    def test_sells_everywhere_once_it_has_any_rate(self, shop):
        go_live(shop)
        add_rate(open_shop("rival"), "DE", "19")
        assert errors(shop, **DETAILS) == [self.ERROR]

        add_rate(shop, "AT", "0")

        assert errors(shop, **DETAILS) == []
        assert "tax" not in doctors_advice(shop)

    @pytest.mark.slow
    def test_sells_what_is_not_taxable(self, shop):
        go_live(shop)

        Product.objects.filter(merchant=shop.id).update(taxable=False)

        assert errors(shop, **DETAILS) == []
        assert "tax" not in doctors_advice(shop)

    @pytest.mark.parametrize("entry_point", ENTRY_POINT_CASES)
    def test_stops_a_cart_that_is_already_priced(self, shop, entry_point):
        checkout_id = open_cart(shop, role="merchant", **DETAILS)
        go_live(shop)

        result = ENTRY_POINTS[entry_point](shop).complete(checkout_id)

        assert "must first add a tax rate" in result.response.content.decode()
        assert not shop.provider().payments()

    @pytest.mark.extended
    def test_tells_the_merchant_how_to_answer(self, shop, monkeypatch):
        go_live(shop)
        manager = member_of(shop, "manager")

        for page in (f"{BASE}/products", f"{BASE}/tax-rates", "/orders/setup?step=tax"):
            assert "Taxable products are not sold" in manager.see(page)
        assert "I charge no tax</button>" in manager.see("/orders/setup?step=tax")
        monkeypatch.setattr(Merchant, "excludes", lambda *_: False)  # as if Stripe were live
        assert self.ERROR[1] in link_page(shop)

    @pytest.mark.extended
    def test_is_asked_again_after_deleting_the_rates_that_it_kept(self, shop):
        go_live(shop)
        rate, manager = add_rate(shop, "DE", "19"), member_of(shop, "manager")
        skip_tax(shop)
        url = f"{BASE}/tax-rates/{rate['id']}/delete"
        assert "your last tax rate" in manager.see(url)

        submit(manager, url)

        assert errors(shop, **DETAILS) == [self.ERROR]
        assert "I charge no tax</button>" in manager.see("/orders/setup?step=tax")

    @pytest.mark.slow
    def test_the_upgrade_keeps_only_an_answer_given_without_rates(self, shop):
        kept, untaxed, taxed = shop, open_shop("untaxed"), open_shop("taxed")
        rate = add_rate(kept, "DE", "19")
        skip_tax(kept)
        delete(kept, "tax-rates", rate)
        delete(untaxed, "tax-rates", add_rate(untaxed, "DE", "19"))
        skip_tax(untaxed)
        skip_tax(taxed)
        delete(taxed, "tax-rates", add_rate(taxed, "DE", "19"))
        TaxRate.objects.create(merchant_id=taxed.id, country="DE", percentage=19)
        pruned = open_shop("pruned")  # the audit log no longer shows its answer
        merchants = Merchant.objects.filter(id__in=[kept.id, untaxed.id, taxed.id, pruned.id])
        merchants.update(skipped_steps="shipping tax")

        import_module("orders.migrations.0241_unanswered_tax").forget_kept_rates(apps, None)

        assert dict(merchants.values_list("id", "skipped_steps")) == {
            kept.id: "shipping",
            pruned.id: "shipping",
            untaxed.id: "shipping tax",
            taxed.id: "shipping tax",
        }


class TestLastShippingOption:
    ERROR = ("item_unavailable", "MUG: The store does not deliver at the moment.")

    @pytest.fixture
    def option(self, acme):
        add_product(acme)
        return add(acme, "shipping-options", name="DHL", amount=0, countries=["DE"])

    def test_stops_deliveries_until_there_is_another(self, acme, option):
        delete(acme, "shipping-options", option)
        assert errors(acme) == errors(acme, **DETAILS) == [self.ERROR]

        add(acme, "shipping-options", name="Free", amount=0)
        assert is_paid(acme, **DETAILS)

    @pytest.mark.sample("rest")
    @pytest.mark.parametrize("entry_point", ENTRY_POINT_CASES)
    def test_stops_a_cart_that_is_already_priced(self, acme, option, entry_point):
        checkout_id = open_cart(acme, role="merchant", **DETAILS)
        delete(acme, "shipping-options", option)

        result = ENTRY_POINTS[entry_point](acme).complete(checkout_id)

        assert "does not deliver" in result.response.content.decode()
        assert not acme.provider().payments()

    @pytest.mark.slow
    def test_leaves_downloads_on_sale(self, acme, option):
        add_download(acme)
        delete(acme, "shipping-options", option)

        assert is_paid(acme, items(EBOOK=1), buyer=DETAILS["buyer"])

    @pytest.mark.slow
    def test_another_option_keeps_delivering(self, acme, option):
        other = add(acme, "shipping-options", name="Express", amount=900)

        delete(acme, "shipping-options", other)

        assert is_paid(acme, **DETAILS)

    @pytest.mark.extended
    def test_the_page_says_so_before_and_after(self, acme, option):
        manager, url = member_of(acme, "manager"), f"{BASE}/shipping-options/{option['id']}/delete"
        assert "your last shipping option" in manager.see(url)

        assert "Your shop does not deliver" in submit(manager, url).text

        assert errors(acme, **DETAILS) == [self.ERROR]
        for page in (f"{BASE}/products", "/orders/setup?step=shipping"):
            assert "Your shop does not deliver" in manager.see(page)
        assert self.ERROR[1] in link_page(acme)

    @pytest.mark.slow
    def test_the_upgrade_finds_the_shops_that_had_one(self, acme, option):
        delete(acme, "shipping-options", option)
        shops = audited, current, never = acme, *map(open_shop, ("current", "never"))
        ShippingOption.objects.create(merchant_id=current.id, name="DHL", amount=500)
        Product.objects.create(merchant_id=never.id, sku="MUG", name="Mug", unit_amount=900)
        merchants = Merchant.objects.filter(id__in=[shop.id for shop in shops])
        merchants.update(had_shipping_option=False)

        import_module("orders.migrations.0231_safe_catalogues").stop_free_delivery(apps, None)

        marked = merchants.filter(had_shipping_option=True).values_list("id", flat=True)
        assert set(marked) == {audited.id, current.id}


def test_a_live_shop_without_options_ships_for_free_only_by_choice(acme):
    add_product(acme)
    add_rate(acme, "DE", "19")
    assert errors(acme, **DETAILS) == []

    Merchant.objects.filter(id=acme.id).update(is_live=True)
    manager = member_of(acme, "manager")
    assert errors(acme, **DETAILS) == [TestLastShippingOption.ERROR]
    page = manager.see("/orders/setup?step=shipping")
    assert "Your shop does not deliver" in page
    assert "Ship everywhere for free" in page
    assert "no shipping option" in doctors_advice(acme)

    manager.client.post(reverse("pages:skip-step"), {"step": "shipping"})
    assert errors(acme, **DETAILS) == []

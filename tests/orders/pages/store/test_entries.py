"""Listing, creating, editing and deleting catalogue entries."""

import re
from datetime import UTC, datetime
from decimal import Decimal
from html import unescape

import pytest

from audit.models import MutationAttempt
from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from tests.orders.pages.store.rows import BASE, connect_store, entries, form_of, submit
from tests.orders.ui.spending.pages import ASYNC, text
from tests.support.shops.german_shop import add, add_rate, open_roastery
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product, open_cart
from tests.support.shops.users import member_of

PRODUCTS = f"{BASE}/products"
MUG = {"sku": "MUG", "name": "Mug", "unit_amount": "15"}


def stored(model, shop):
    return model.objects.get(merchant_id=shop.id)


class TestProductList:
    def test_shows_stock_and_held_stock(self, acme, manager, stripe):
        add_product(acme, "MUG", stock=2)
        add_product(acme, "PDF", stock=None)
        add_product(acme, "TEE", stock=-1)
        assert acme.complete(open_cart(acme), new_key(), headers=ASYNC).status == 202

        page = text(manager.see(PRODUCTS))

        assert "MUG 15.00 USD Stock: 2 Held: 2 Out of stock" in page
        assert "PDF 15.00 USD Stock: Unlimited Held: 0 For sale" in page
        assert "TEE 15.00 USD Stock: -1 Held: 0 Oversold" in page

    @pytest.mark.extended
    def test_pages_through_a_search(self, acme, manager):
        for number in range(30):
            add_product(acme, f"MUG-{number:02}")
        add_product(acme, "TEE")

        first = manager.see(f"{PRODUCTS}?search=mug")
        second = manager.see(PRODUCTS + unescape(re.findall('rel="next" href="(.*?)"', first)[0]))

        skus = re.findall(r"MUG-\d+|TEE", text(first) + text(second))
        assert skus == [f"MUG-{number:02}" for number in range(30)]
        assert "No results" in manager.see(f"{PRODUCTS}?search=%00%26")

    def test_shows_a_saved_product_that_is_not_on_the_first_page(self, acme, manager):
        for number in range(25):
            add_product(acme, f"CUP-{number:02}")

        assert "Mug MUG 15.00 USD" in text(submit(manager, f"{PRODUCTS}/new", **MUG).text)


def test_every_list_and_form_says_when_the_catalogue_is_not_in_use(acme, manager):
    urls = [f"{BASE}/{tab}{suffix}" for tab in entries(acme) for suffix in ("", "/new")]
    assert not [url for url in urls if "not in use" in manager.see(url)]

    connect_store(acme)

    assert all("The catalogue is not in use" in manager.see(url) for url in urls)


def test_sets_shows_and_ends_a_sale(acme, manager):
    url = f"{PRODUCTS}/{add_product(acme, 'MUG').id}"
    sale = {"sale_amount": "8", "sale_ends_at": "2099-01-31T18:00"}
    shown = "Sale: 8.00 USD instead of 15.00 USD until 31 Jan 2099, 18:00 8.00 USD"

    assert "0 (free)" in submit(manager, url, sale_amount="0").text
    assert (
        "in the future" in submit(manager, url, **sale | {"sale_ends_at": "2001-01-31T18:00"}).text
    )
    assert shown in text(submit(manager, url, **sale).text)
    assert shown in text(submit(manager, url, name="Cup").text)
    assert "MUG 15.00 USD" in text(submit(manager, url, sale_amount="").text)
    submit(manager, url, **sale)
    assert "MUG 8.00 USD" in text(submit(manager, url, unit_amount="8").text)


class TestTaxClass:
    @pytest.fixture
    def tea(self, acme):
        """The URL of a product that an API client has given a class without a rate."""
        fields = {"sku": "TEA", "name": "Tea", "unit_amount": 500, "tax_class": "7%"}
        add(open_roastery(acme), "products", **fields)
        return f"{PRODUCTS}/{Product.objects.get(merchant_id=acme.id, sku='TEA').id}"

    def class_of(self, shop, sku="TEA"):
        return Product.objects.get(merchant_id=shop.id, sku=sku).tax_class

    @pytest.mark.extended
    def test_is_chosen_from_the_shops_classes(self, acme, manager, tea):
        add_rate(open_shop("rival"), "DE", "5", tax_class="books")
        url, cup = f"{PRODUCTS}/new", MUG | {"sku": "CUP"}

        options = re.findall(r'<option value="(.*?)".*?>(.*?)<', manager.see(url))
        assert options == [("", "Standard"), ("reduced", "reduced")]
        assert "not one of the available" in submit(manager, url, **cup, tax_class="7%").text
        submit(manager, url, **cup, tax_class="reduced")
        assert self.class_of(acme, "CUP") == "reduced"

    @pytest.mark.extended
    def test_without_a_rate_stays_until_another_is_chosen(self, acme, manager, tea):
        assert "selected>7% (no rate)<" in manager.see(tea)
        assert "is saved" in submit(manager, tea, name="Green tea").text
        assert self.class_of(acme) == "7%"

        submit(manager, tea, tax_class="")

        assert self.class_of(acme) == ""

    def test_that_changed_while_the_form_was_open_is_kept(self, acme, manager, tea):
        form = form_of(manager.see(tea))
        Product.objects.filter(merchant_id=acme.id, sku="TEA").update(tax_class="books")

        assert "is saved" in manager.send(tea, form | {"name": "Green tea"}).text
        assert self.class_of(acme) == "books"

    @pytest.mark.extended
    def test_without_a_rate_is_flagged_in_the_list(self, acme, manager, tea):
        add(acme, "products", sku="GIFT", name="Gift", unit_amount=1, tax_class="x", taxable=False)
        page = text(manager.see(PRODUCTS))
        assert "1 product is not for sale, because it has a tax class without a rate" in page
        assert re.findall(r"Tax class: (\S+) No rate", page) == ["7%"]
        filtered = text(manager.see(f"{PRODUCTS}?tax_class=unrated"))
        assert re.findall("BEANS|GIFT|MUG|TEA", filtered) == ["TEA"]
        assert "No results" in manager.see(f"{PRODUCTS}?tax_class=unrated&search=mug")

        add_rate(acme, "DE", "7", tax_class="7%")

        assert "without a rate" not in manager.see(PRODUCTS)

    def test_is_not_flagged_in_a_shop_that_charges_no_tax(self, acme, manager, tea):
        TaxRate.objects.filter(merchant_id=acme.id).delete()

        assert not re.findall("without a rate|No rate", manager.see(PRODUCTS))


class TestCreate:
    @pytest.mark.sample("19,99-1.000-expected0")
    @pytest.mark.parametrize(
        ("price", "stock", "expected"),
        [
            ("19,99", "1.000", (1999, 1000)),
            ("$1,299.00", "", (129_900, None)),
            (" 0 ", "0", (0, 0)),
        ],
    )
    def test_parses_common_number_formats(self, acme, manager, price, stock, expected):
        page = submit(manager, f"{PRODUCTS}/new", **MUG | {"unit_amount": price, "stock": stock})

        product = stored(Product, acme)
        assert "The product is saved." in page.text
        assert (product.unit_amount, product.stock, product.is_active) == (*expected, True)
        entry = MutationAttempt.objects.get(merchant_id=acme.id, mutation_type="create_product")
        assert entry.actor == manager.actor

    @pytest.mark.extended
    def test_requires_confirmation_of_an_ambiguous_price(self, acme, manager):
        page = submit(manager, f"{PRODUCTS}/new", **MUG | {"unit_amount": "12.500"})
        assert "Save with 12,500.00 USD" in page.text
        assert not Product.objects.filter(merchant_id=acme.id).exists()

        manager.send(f"{PRODUCTS}/new", form_of(page.text))

        assert stored(Product, acme).unit_amount == 1_250_000

    @pytest.mark.sample("products-fields1-Enter a whole number.")
    @pytest.mark.parametrize(
        ("tab", "fields", "error"),
        [
            ("products", MUG | {"unit_amount": "1.2345"}, "at most 2 decimals"),
            ("products", MUG | {"stock": "1.5"}, "Enter a whole number."),
            ("products", MUG | {"stock": "-1"}, "Must be from 0 to"),
            ("products", MUG | {"sku": "Mug"}, "this SKU already exists"),
            (
                "shipping-options",
                {"name": "Post", "amount": "5", "countries": "Europa"},
                "not a country",
            ),
            ("tax-rates", {"country": "SE", "percentage": "abc"}, "Must be from 0 to 100"),
            ("tax-rates", {"country": "SE", "percentage": "%"}, "Must be from 0 to 100"),
            ("discount-codes", {"code": "X"}, "either a percentage or an amount"),
        ],
    )
    def test_marks_an_error_and_keeps_the_input(self, acme, manager, tab, fields, error):
        model = type(entries(acme)[tab])

        page = submit(manager, f"{BASE}/{tab}/new", **fields)

        assert (page.status_code, error in page.text) == (422, True)
        assert fields.items() <= form_of(page.text).items()
        assert model.objects.filter(merchant_id=acme.id).count() == 1

    def test_a_shipping_option_once_however_often_the_form_is_sent(self, acme, manager):
        url = f"{BASE}/shipping-options/new"
        fields = {"name": "Post", "amount": "4,90", "countries": "se, de;no", "free_from": "50"}
        form = form_of(manager.see(url)) | fields

        manager.send(url, form)
        page = manager.send(url, form)

        assert stored(ShippingOption, acme).amount == 490
        assert "Post DE, NO, SE Free from 50.00 USD 4.90 USD" in text(page.text)

    def test_a_tax_rate(self, acme, manager):
        fields = {"country": "us", "state": "ny", "applies_to_shipping": "on"}

        page = submit(manager, f"{BASE}/tax-rates/new", percentage="8,875 %", **fields)

        assert stored(TaxRate, acme).percentage == Decimal("8.875")
        assert "US-NY Tax is added Items and shipping 8.875%" in text(page.text)

    def test_a_discount_code_that_expires_in_the_merchants_time_zone(self):
        shop = open_shop("nordljus", time_zone="Europe/Stockholm")
        fields = {"code": "summer", "percent_off": "10", "expires_at": "2037-06-30T18:00"}

        page = submit(member_of(shop, "manager"), f"{BASE}/discount-codes/new", **fields)

        assert stored(DiscountCode, shop).expires_at == datetime(2037, 6, 30, 16, tzinfo=UTC)
        row = "SUMMER Not combinable 10% – Expires: 30 Jun 2037, 18:00 Used: 0 Active"
        assert row in text(page.text)


class TestEdit:
    def buy_two(self, shop):
        assert shop.complete(open_cart(shop), new_key()).status == 200

    @pytest.mark.extended
    def test_keeps_a_stock_count_that_changed_meanwhile(self, acme, manager, stripe):
        url = f"{PRODUCTS}/{add_product(acme, stock=10).pk}"
        form = form_of(manager.see(url))
        self.buy_two(acme)

        rejected = manager.send(url, form | {"unit_amount": "cheap"})
        self.buy_two(acme)
        manager.send(url, form_of(rejected.text) | {"unit_amount": "12"})

        product = stored(Product, acme)
        assert (product.unit_amount, product.stock) == (1200, 6)

    def test_sets_a_stock_count_that_was_typed_only_once(self, acme, manager, stripe):
        url = f"{PRODUCTS}/{add_product(acme, stock=10).pk}"
        form = form_of(manager.see(url)) | {"stock": "50"}

        manager.send(url, form)
        self.buy_two(acme)
        manager.send(url, form)

        assert stored(Product, acme).stock == 48

    def test_stops_selling_an_oversold_product(self, acme, manager):
        url = f"{PRODUCTS}/{add_product(acme, stock=-2).pk}"

        submit(manager, url, is_active="")

        product = stored(Product, acme)
        assert (product.is_active, product.stock) == (False, -2)

    @pytest.mark.extended
    def test_changes_nothing_if_nothing_was_edited(self):
        shop = open_shop("nordljus", time_zone="Europe/Stockholm")
        rows, manager = entries(shop), member_of(shop, "manager")
        DiscountCode.objects.filter(merchant_id=shop.id).update(expires_at="2037-01-01T10:00:30Z")
        Product.objects.filter(merchant_id=shop.id).update(description="Two\nlines")

        for tab, row in rows.items():
            assert "is saved." in submit(manager, f"{BASE}/{tab}/{row.pk}").text

        audit = MutationAttempt.objects.filter(merchant_id=shop.id)
        assert not audit.filter(mutation_type__startswith="update_").exists()

    def test_turns_a_percentage_into_an_amount(self, acme, manager):
        url = f"{BASE}/discount-codes/{entries(acme)['discount-codes'].pk}"

        submit(manager, url, percent_off="", amount_off="5")

        code = stored(DiscountCode, acme)
        assert (code.percent_off, code.amount_off) == (None, 500)


def test_deletes_each_kind_and_survives_a_double_click(acme, manager):
    for tab, row in entries(acme).items():
        url = f"{BASE}/{tab}/{row.pk}/delete"
        assert url in manager.see(url.removesuffix("/delete"))
        form = form_of(manager.see(url))

        pages = [manager.send(url, form).text for _ in range(2)]

        assert all("is deleted." in page for page in pages)
        assert not type(row).objects.filter(pk=row.pk).exists()

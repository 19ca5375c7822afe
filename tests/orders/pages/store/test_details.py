"""Product details and pictures, pickup and states, and the limits of discount codes."""

import re

import pytest

from orders.models import DiscountCode, Product, ShippingOption
from tests.orders.pages.store.rows import BASE, entries, form_of, submit
from tests.orders.ui.spending.pages import MARKUP, text
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, open_cart

PRODUCTS = f"{BASE}/products"
TEE = {"sku": "TEE-M", "name": "Tee", "unit_amount": "15"}
DETAILS = {
    "group": "tee",
    "category": "Clothing > Tops",
    "url": "https://shop.example/tee",
    "brand": "Nordljus",
    "gtin": "2000000000015",
}
PICTURE = "https://pictures.example/mug.png?size=1&v=2"


def stored(model, shop):
    return model.objects.get(merchant_id=shop.id)


class TestProduct:
    def test_saves_and_lists_its_details(self, acme, manager):
        fields = {"options": "Size: M\r\n\r\nRatio:16:9", "requires_shipping": "", "taxable": ""}

        page = submit(manager, f"{PRODUCTS}/new", **TEE, **DETAILS, **fields, tags="gift, red top,")

        product = stored(Product, acme)
        assert {name: getattr(product, name) for name in DETAILS} == DETAILS
        assert product.options == {"Size": "M", "Ratio": "16:9"}
        assert product.tags == ["gift", "red top"]
        assert (product.requires_shipping, product.taxable) == (False, False)
        for detail in ("Size: M", "Nordljus", "Clothing > Tops", "No shipping", "Not taxed"):
            assert detail in text(page.text)

    @pytest.mark.parametrize(
        ("fields", "error"),
        [
            ({"options": "Large"}, "needs a name and a value"),
            ({"options": "Size: M\nsize: L"}, "more than once"),
            ({"gtin": "2000000000016"}, "check digit"),
            ({"url": "javascript:alert(1)"}, "Must be an https://"),
        ],
    )
    def test_marks_an_error_and_keeps_the_input(self, manager, fields, error):
        page = submit(manager, f"{PRODUCTS}/new", **TEE, **fields)

        assert (page.status_code, error in page.text) == (422, True)
        assert fields.items() <= form_of(page.text).items()

    def test_an_edit_keeps_details_that_changed_meanwhile(self, acme, manager):
        product = Product.objects.filter(pk=add_product(acme).pk)
        product.update(options={"Size:": "M", "Colour": "Red"}, brand="Old")
        url = f"{PRODUCTS}/{product.get().pk}"
        form = form_of(manager.see(url))
        changes = {"options": {"Size": "L"}, "taxable": False, **DETAILS}
        product.update(**changes)

        manager.send(url, form | {"requires_shipping": ""})

        assert product.values(*changes).get() == changes
        assert not product.get().requires_shipping


def test_only_the_product_list_and_form_load_pictures(acme, manager):
    rows = entries(acme)
    details = dict.fromkeys(("group", "category", "brand"), MARKUP) | {"options": {MARKUP: MARKUP}}
    Product.objects.filter(merchant_id=acme.id).update(image_url=PICTURE, **details)
    edit = f"{PRODUCTS}/{rows['products'].pk}"
    others = [BASE, f"{PRODUCTS}/new", f"{edit}/delete", f"{BASE}/shipping-options"]

    for url in (PRODUCTS, edit):
        response = manager.client.get(url, follow=True)
        (image,) = re.findall("<img [^>]*>", response.text)
        assert f'src="{PICTURE.replace("&", "&amp;")}"' in image
        assert 'referrerpolicy="no-referrer"' in image
        assert re.search(r"img-src [^;]*\*", response["Content-Security-Policy"])
    for url in (*others, f"{BASE}/discount-codes/{rows['discount-codes'].pk}"):
        response = manager.client.get(url, follow=True)
        assert "<img" not in response.text
        assert "*" not in response["Content-Security-Policy"]


class TestShippingOption:
    URL = f"{BASE}/shipping-options/new"

    def test_for_pickup_in_some_states(self, acme, manager):
        fields = {"countries": "us", "states": "hi, ak", "pickup": "on"}

        page = submit(manager, self.URL, name="Depot", amount="0", **fields)

        option = stored(ShippingOption, acme)
        assert (option.states, option.pickup) == (["AK", "HI"], True)
        assert "Depot Pickup US: AK, HI" in text(page.text)

    def test_states_need_one_country(self, acme, manager):
        page = submit(manager, self.URL, name="Air", amount="9", countries="US, CA", states="HI")

        assert page.status_code == 422
        assert 'id="id_states_error"' in page.text


class TestDiscountCode:
    def test_shows_its_uses_until_it_is_used_up(self, acme, manager, stripe):
        add_product(acme)
        fields = {"code": "once", "percent_off": "10", "max_uses": "1", "combinable": ""}

        page = text(submit(manager, f"{BASE}/discount-codes/new", **fields).text)
        assert re.search("ONCE Not combinable .* Used: 0 of 1 Active", page)
        assert acme.complete(open_cart(acme, discount_codes=["once"]), new_key()).status == 200

        assert "Used: 1 of 1 Used up" in text(manager.see(f"{BASE}/discount-codes"))
        form = manager.see(f"{BASE}/discount-codes/{stored(DiscountCode, acme).pk}")
        assert "Used 1 time so far" in form

    @pytest.mark.parametrize("max_uses", ["-1", "99999999999"])
    def test_marks_an_impossible_limit(self, manager, max_uses):
        fields = {"code": "X", "percent_off": "10", "max_uses": max_uses}

        page = submit(manager, f"{BASE}/discount-codes/new", **fields)

        assert 'id="id_max_uses_error"' in page.text

"""A manager fills the catalogue in a browser, and follows orders into a connected store."""

import gzip
import json

import pytest

from orders.models import StoreOrder
from orders.stores.sender import sync_due
from orders.tasks import refresh_feeds
from tests.journeys.browser import WIDTHS
from tests.orders.ui.spending.pages import ASYNC
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import items, open_cart
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.parametrize("size", WIDTHS)
PRODUCTS = """SKU;Name;Price;Stock
LAMP-BRASS;Brass table lamp;129,00;14
CANDLE-6;Beeswax candles, set of six;18,50;240
GUIDE-PDF;Lighting guide (PDF);9;unlimited
SHADE-L;Linen lampshade, large;42;0
"""
ADDRESS = {"name": "Ada", "line1": "1 Main St", "city": "Albany", "postal_code": "12207"}
ADDRESS |= {"state": "NY", "country": "US"}
OPTIONS = {"Finish": "Brass", "Height": "45 cm"}
LAMP = {
    "Description": "A brass lamp with a linen shade.",
    "Image URL": "https://pictures.example/lamp.svg",
    "Variant group": "table-lamp",
    "Options": "Finish: Brass\nHeight: 45 cm",
    "Category": "Lighting > Table lamps",
    "Page URL": "https://nordljus.example/lamp",
    "Brand": "Nordljus",
}
PICTURE = """<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 48 48">
<path d="M17 8h14l6 16H11z" fill="#e8d9b5"/><path d="M23 24h2v13h7v3H16v-3h7z" fill="#a67c2e"/>
</svg>"""


def serve_picture(browser):
    """Stub the lamp's image in the browser, and return each request's headers."""
    requests = []

    def respond(route):
        requests.append(route.request.headers)
        route.fulfill(body=PICTURE, content_type="image/svg+xml")

    browser.page.route(LAMP["Image URL"], respond)
    return requests


def inspect(browser, name, text):
    browser.see(text)
    browser.show(f"store-{name}")
    browser.examine()


def upload(browser, content):
    file = {"name": "products.csv", "mimeType": "text/csv", "buffer": content.encode()}
    browser.page.get_by_label("CSV file").set_input_files(file)
    browser.press("Preview")


def create(browser, tab, noun, fields):
    browser.follow(tab)
    browser.follow(f"New {noun}")
    for label, value in fields.items():
        (browser.choose if label == "Country" else browser.fill)(label, value)
    inspect(browser, f"{noun.split()[0]}-form", f"New {noun}")
    browser.press("Save")
    inspect(browser, noun.split()[0], f"The {noun} is saved.")


class TestEveryPage:
    """`make screenshots` selects this class by its name."""

    @pytest.mark.extended
    def test_a_manager_sells_from_the_catalogue_and_then_from_a_store(
        self,
        visit,
        stripe,
        size,
        http_store,  # noqa: F811
    ):
        shop, browser = open_shop("nordljus", time_zone="Europe/Stockholm"), visit(size=size)
        member_of(shop, "manager").enter(browser)
        picture_requests = serve_picture(browser)
        browser.follow("Store")
        inspect(browser, "catalogue", "Built-in catalogue")
        browser.follow("Products")
        browser.follow("Import products")
        upload(browser, PRODUCTS.replace("42", "ask us"))
        inspect(browser, "errors", "Row 5")
        upload(browser, PRODUCTS)
        inspect(browser, "preview", "Import 4 products?")
        browser.press("Import")
        browser.follow("View products")

        shipping = {"Name": "Standard", "Price in USD": "4,90", "Countries (optional)": "US"}
        create(browser, "Shipping", "shipping option", shipping | {"States (optional)": "NY, Ohio"})
        rate = {"Country": "United States", "Rate in percent": "8,875"}
        create(browser, "Tax rates", "tax rate", rate)
        discount = {
            "Code": "welcome",
            "Percent off (optional)": "10",
            "Maximum uses (optional)": "50",
        }
        create(browser, "Discount codes", "discount code", discount)

        browser.follow("Products")
        browser.follow("Brass table lamp")
        cart = {"shipping_address": ADDRESS, "discount_codes": ["welcome"]}
        lamps = items(**{"LAMP-BRASS": 2})
        sold = shop.complete(open_cart(shop, lamps, **cart), new_key()).json()["order_id"]
        browser.fill("Price in USD", "119")
        for label, value in LAMP.items():
            browser.fill(f"{label} (optional)", value)
        inspect(browser, "product-form", "Edit LAMP-BRASS")
        browser.press("Save")
        browser.see("The product is saved.")
        assert shop.get("{m}/products/LAMP-BRASS").json()["stock"] == 12
        shop.complete(open_cart(shop, lamps, **cart), new_key(), headers=ASYNC, repeat_of=sold)
        browser.follow("Products")
        inspect(browser, "products", "119.00 USD")
        picture = browser.page.locator("img.product-picture")
        picture.scroll_into_view_if_needed()
        picture.evaluate("image => image.decode()")
        assert {headers.get("referer", "") for headers in picture_requests} == {""}
        browser.follow("Brass table lamp")
        inspect(browser, "product-picture", "Edit LAMP-BRASS")
        browser.go(f"/orders/{sold}")
        picture.evaluate("image => image.decode()")
        expected = f"external request: {LAMP['Image URL']}"
        browser.errors[:] = [line for line in browser.errors if line != expected]
        inspect(browser, "priced-order", "WELCOME")

        browser.follow("Store")
        browser.follow("Product feed")
        browser.press("Check products")
        inspect(browser, "feed", "1 of 4 products can be exported")
        with browser.page.expect_download() as download:
            browser.press("Download for OpenAI")
        row = json.loads(gzip.decompress(download.value.path().read_bytes()))
        assert (row["variant_dict"], row["is_eligible_checkout"]) == (OPTIONS, False)
        browser.press("Publish at a URL")
        refresh_feeds()
        browser.page.reload()
        inspect(browser, "feed-url", "1 product, updated")

        http_store.connect(shop)
        order_id = shop.bought(buyer={"name": "Åsa Lindqvist", "email": "asa@example.com"})
        sync_due()
        http_store.set_status(order_id, "deleted")
        StoreOrder.wake(StoreOrder.objects.filter(order_id=order_id))
        sync_due()
        staff = visit(size=size)
        staff.act_as(staff_of("support"))
        for name, text in (("store", "use the built-in"), ("storeorder", "Open one to retry")):
            staff.go(f"/admin/orders/{name}/?merchant={shop.id}")
            inspect(staff, f"office-{name}", text)
        browser.follow("Store")
        inspect(browser, "overview", "Deleted in the store")
        browser.follow("#1001")
        inspect(browser, "missing-order", "Deleted in the store")
        browser.follow("Write it to the store again")
        inspect(browser, "retry", "This writes the order to the store again")
        browser.press("Write the order to the store again")
        browser.see("Store sync retried")
        sync_due()
        browser.page.reload()
        inspect(browser, "synced-order", "In sync")

    def test_a_manager_imports_again_after_sales_and_ticks_countries(self, visit, stripe, size):
        shop, browser = open_shop("nordljus"), visit(size=size)
        member_of(shop, "manager").enter(browser)
        for file in (PRODUCTS, PRODUCTS.replace("129,00;14", "119,00;20")):
            browser.go("/orders/store/products/import")
            upload(browser, file)
            if file != PRODUCTS:
                shop.complete(open_cart(shop, items(**{"LAMP-BRASS": 2})), new_key())
            browser.press("Import")
        inspect(browser, "outdated-preview", "stock is 12 here and 20 in the file")
        browser.press("Import")
        lamp = shop.get("{m}/products/LAMP-BRASS").json()
        assert (lamp["unit_amount"], lamp["stock"]) == (11900, 12)

        browser.go("/orders/store/shipping-options/new")
        browser.page.get_by_label("Austria").check()
        fields = {"Name": "Post", "Price in USD": "5", "Countries (optional)": "Deutschland"}
        for label, value in fields.items():
            browser.fill(label, value)
        browser.press("Save")
        browser.see("AT, DE")
        browser.follow("Post")
        inspect(browser, "countries", "Edit Post")

"""The features of 0.6.0: payment links, an exchange, money off a line and a cash refund."""

from __future__ import annotations

import json
import re

from tests.support.providers.stripe_fields import enter_card
from tests.support.shops.users import filled_in
from tests.upgrades.agent_scenario import PAYMENT
from tests.upgrades.buyer_scenario import Browser
from tests.upgrades.scenario import DETAILS, Scenario

BOOK, MUG, TEE, POSTAGE = 1070, 910, 2490, 595  # the book with 7 % tax, and the rest with 19 %
MONEY_OFF, STOCK = 500, 10
CART = {
    "line_items": [{"sku": sku, "quantity": 1} for sku in ("BOOK", "MUG", "TEE-M")],
    "shipping_address": DETAILS["shipping_address"] | {"name": "Zoë Müller"},
    "buyer": DETAILS["buyer"],
}


class CatalogueScenario(Scenario):
    """A German shop with a manager. It sells a book, a mug, and a tee in two sizes."""

    rate_options = {"applies_to_shipping": True}

    def open_shop(self):
        self.create_manager()
        for sku, price in (("BOOK", BOOK), ("MUG", MUG), ("TEE-M", TEE), ("TEE-L", TEE)):
            tax_class = {"tax_class": "reduced"} if sku == "BOOK" else {}
            fields = {"name": sku.title(), "unit_amount": price, "stock": STOCK, **tax_class}
            self.create(sku, "products", sku=sku, **fields)
        self.create("postage", "shipping-options", name="DHL", amount=POSTAGE, countries=["DE"])
        rate = {"country": "DE", "included_in_prices": True, **self.rate_options}
        self.create("standard", "tax-rates", percentage="19", **rate)
        self.create("reduced", "tax-rates", percentage="7", tax_class="reduced", **rate)

    def create(self, key, collection, /, **body):
        return self.post(key, f"{self.base}/{collection}", body, status=201)

    def buy_cart(self, name, *, role="merchant", status=200, **fields):
        key = f"cart-{name}"
        cart = self.post(
            key, "/checkout", CART | fields, status=201, headers=self.headers(key, role)
        )
        path, headers = f"/checkout/{cart['id']}/complete", self.headers(name, role)
        result = self.post(name, path, PAYMENT, status=status, headers=headers)
        if status == 200:
            self.orders[name] = result["order_id"]
        return result

    def order(self, name):
        return self.get(self.sarvex, f"orders/{self.orders[name]}")

    def stock(self):
        return {row["sku"]: row["stock"] for row in self.get(self.sarvex, "products")["data"]}

    def read_objects(self, *collections):
        paths = ["products", "tax-rates", *collections]
        paths += [f"orders/{order_id}" for order_id in self.orders.values()]
        return {path: self.get(self.sarvex, path) for path in paths}

    def see(self, path):
        page = self.sarvex.request("GET", path, user=self.manager)
        assert page.status == 200, path
        return page.content.decode()

    def submit(self, path, **typed):
        """Send a page's form as the manager, and return the next page."""
        form = filled_in(self.see(path)) | typed
        page = self.sarvex.request("POST", path, user=self.manager, form=form)
        assert page.status == 200, page.content
        return page.content.decode()


class CounterScenario(CatalogueScenario):
    """Two links are for one mug each, and one of them is paid.

    A shipped order got money off its book, a larger tee, and cash for its mug.
    """

    def run(self):
        self.open_shop()
        self.add_publishable_key()
        self.links = {name: self._create_link(name) for name in ("Eva Roth", "Jan Vogt")}
        self.pay_link("Eva Roth")
        self._serve_at_the_counter()
        self.objects = self.read_objects("journal?limit=100")
        return self

    def _create_link(self, name):
        page = self.submit("/orders/payment-links/new", **{"quantity:MUG": "1", "name": name})
        link = re.search(r'data-copy="payment link">(.*?)<', page)[1]
        self.checkouts[name] = re.search(r"cs_[0-9a-f]{32}", link)[0]
        return link

    def pay_link(self, name):
        browser, email = Browser(self.sarvex), f"{name.split()[0].lower()}@example.com"
        browser.go(self.links[name])
        page = browser.submit(**DETAILS["shipping_address"], name=name, email=email)
        config = json.loads(re.search(r'id="config"[^>]*>(.*?)</script>', page)[1])
        paid = browser.pay(enter_card(self.stripe.base_url, config, "succeed"), email=email)
        assert not paid["error"], paid
        query = f"orders?checkout_session_id={self.checkouts[name]}"
        [order] = self.get(self.sarvex, query)["data"]
        self.orders[name] = order["order_id"]

    def _serve_at_the_counter(self):
        self.buy_cart("counter")
        [parcel] = self.act("ship", "counter", {})["shipments"]
        money_off = {"line_items": [{"index": 0, "amount": MONEY_OFF}], "reason": "Scuffed cover"}
        self.act("refund", "counter", money_off)
        larger_tee = [{"index": 2, "quantity": 1, "sku": "TEE-L"}]
        exchange = {"replaces": parcel["id"], "line_items": larger_tee}
        self.post("exchange", self.exchanges["ship-counter"].path, exchange, status=200)
        path = f"/orders/{self.orders['counter']}/paid-another-way"
        self.submit(path, returned_1="1", restock="on", restock_returned="on", note="Cash")
        assert self.order("counter")["amount_refunded_offline"] == MUG

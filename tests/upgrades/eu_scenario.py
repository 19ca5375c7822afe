"""The features of 0.5.0: tax classes, an assigned refund and a withdrawal."""

from __future__ import annotations

import csv
import re

from tests.support.shops.vat_shop import units
from tests.upgrades.agent_scenario import PAYMENT
from tests.upgrades.buyer_scenario import Browser
from tests.upgrades.scenario import DETAILS, Scenario

BEANS, MUG, POSTAGE = 1070, 1190, 500  # with 7 %, 19 % and no tax
CART = {
    "line_items": [{"sku": "BEANS", "quantity": 2}, {"sku": "MUG", "quantity": 2}],
    "shipping_address": DETAILS["shipping_address"],
    "buyer": DETAILS["buyer"],
}


class EuScenario(Scenario):
    """Two orders of two bags of beans and two mugs each.

    The buyer has withdrawn from one. The other has a refund by amount, assigned to its mugs.
    """

    def run(self):
        self.create_manager()
        self._catalogue()
        self.buy_cart("assigned")
        self.act("refund", "assigned", {"amount": 2 * MUG})
        self.act("assign", "assigned", {"line_items": units(0, 2)})
        self._withdraw(self.buy_cart("withdrawn")["buyer_url"])
        self.objects = self.read_objects()
        return self

    def _catalogue(self):
        rate = {"country": "DE", "included_in_prices": True, "applies_to_shipping": False}
        reduced = {"tax_class": "reduced"}
        for name, collection, body in (
            (
                "beans",
                "products",
                {"sku": "BEANS", "name": "Beans", "unit_amount": BEANS, **reduced},
            ),
            ("mug", "products", {"sku": "MUG", "name": "Mug", "unit_amount": MUG}),
            (
                "postage",
                "shipping-options",
                {"name": "DHL", "amount": POSTAGE, "countries": ["DE"]},
            ),
            ("standard", "tax-rates", {"percentage": "19", **rate}),
            ("reduced", "tax-rates", {"percentage": "7", **rate, **reduced}),
        ):
            self.post(name, f"{self.base}/{collection}", body, status=201)

    def buy_cart(self, name):
        cart = self.post(f"cart-{name}", "/checkout", CART, status=201)
        order = self.post(name, f"/checkout/{cart['id']}/complete", PAYMENT, status=200)
        self.orders[name] = order["order_id"]
        return cart

    def _withdraw(self, buyer_url):
        browser = Browser(self.sarvex)
        form = browser.go(re.search(r'href="([^"]*/withdrawal)"', browser.go(buyer_url))[1])
        shown = dict(re.findall(r'<input type="\w+" name="(\w+)" value="([^"]*)"', form))
        browser.submit(**shown)
        assert "received" in browser.url, browser.text

    def read_objects(self):
        paths = ["products", "tax-rates", f"orders/{self.orders['withdrawn']}/requests"]
        paths += [f"orders/{order_id}" for order_id in self.orders.values()]
        return {path: self.get(self.sarvex, path) for path in paths}

    def tax_by_rate(self):
        """Return the collected and the refunded tax in Month end."""
        path = f"/orders/month-end?month={self.month}"
        report = self.sarvex.request("POST", path, user=self.manager, form={})
        return {
            row["tax_rate"]: (row["tax_collected"], row["tax_refunded"])
            for row in csv.DictReader(report.content.decode("utf-8-sig").splitlines())
            if row["tax_rate"]
        }

"""Act as a shop's staff over its REST API, and fill the shop with the journeys' goods."""

import os

import pytest

from orders.stores.woocommerce.client import Client

PRODUCTS = {"MUG": ("Blue mug", "15.00"), "TEE": ("Black tee", "20.00")}
STOCK, TAX_RATE, SHIPPING = 10, "10", "5.00"
SETTINGS = {
    "general": {
        "default_country": "US:CA",
        "currency": "USD",
        "price_num_decimals": "2",
        "allowed_countries": "all",
        "calc_taxes": "yes",
    },
    "tax": {"prices_include_tax": "no", "tax_based_on": "shipping"},
}


def variable(name):
    return os.environ.get(name) or pytest.fail(f"TEST_SHOP_URL also needs {name}", pytrace=False)


class Staff:
    def __init__(self, url, consumer_key, consumer_secret):
        self.url = url.rstrip("/")
        self.credentials = {
            "url": self.url,
            "consumer_key": consumer_key,
            "consumer_secret": consumer_secret,
        }
        self._client = Client(url, key=consumer_key, secret=consumer_secret)

    def rest(self, method, route, body=None, **query):
        """Return the JSON of a request that must succeed. `route` is below `wc/v3`."""
        reply = self._client.request(method, route, query, body)
        assert reply.is_ok, f"{method} {route}: {reply.describe()}"
        return reply.body

    def stock(self, sku):
        return self.rest("GET", "products", sku=sku)[0]["stock_quantity"]

    def configure(self, group, **settings):
        changes = [{"id": f"woocommerce_{name}", "value": settings[name]} for name in settings]
        self.rest("POST", f"settings/{group}/batch", {"update": changes})

    def replace_rates(self):
        """Leave a real shop with one tax rate and one shipping method."""
        for group, settings in SETTINGS.items():
            self.configure(group, **settings)
        self.replace("taxes", [{"rate": TAX_RATE, "name": "Tax"}])
        for zone in self.rest("GET", "shipping/zones"):
            if zone["id"]:  # zone 0 is the rest of the world, and cannot be deleted
                self.rest("DELETE", f"shipping/zones/{zone['id']}", force="true")
        zone = self.rest("POST", "shipping/zones", {"name": "Everywhere"})
        method = {"method_id": "flat_rate", "settings": {"title": "Standard", "cost": SHIPPING}}
        self.rest("POST", f"shipping/zones/{zone['id']}/methods", method)

    def replace_products(self):
        counted = {"manage_stock": True, "stock_quantity": STOCK}
        products = [
            {"sku": sku, "name": name, "regular_price": price, **counted}
            for sku, (name, price) in PRODUCTS.items()
        ]
        self.replace("products", products, sku=",".join(PRODUCTS))

    def replace(self, route, records, **query):
        if old := [record["id"] for record in self.rest("GET", route, per_page=100, **query)]:
            self.rest("POST", f"{route}/batch", {"delete": old})
        return [self.rest("POST", route, record) for record in records]


def fill_simulator(woo):
    """Add the same goods and rates through the controls, as the simulator's API cannot."""
    woo.add_tax_rate(TAX_RATE)
    woo.add_shipping("Standard", SHIPPING)
    for sku, (name, price) in PRODUCTS.items():
        woo.add_product(sku, price, name=name, stock=STOCK)

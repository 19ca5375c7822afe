"""An agent's carts under a mandate, bought over MCP. Everything goes through the API."""

from __future__ import annotations

from tests.crashes.intentions import AMOUNT
from tests.protocols.buyers import McpBuyer
from tests.support.shops.shop import Reply, Shop, new_key
from tests.support.shops.stores import items
from tests.support.spending.mandates import new_mandate, spent_and_held

QUANTITY, PRICE = 2, 1500
STOCK = 1_000_000
ADDRESS = {"line1": "12 Mill Lane", "city": "Portland", "state": "OR", "postal_code": "97204"}
# No limit is reached, so the limits cannot mask a second charge.
LIMITS = dict.fromkeys(("max_per_purchase", "max_per_day", "max_total", "max_purchases"), 10**9)


class CartBuyer(McpBuyer):
    """Adds a product with tracked stock, a shipping option and a mandate to the shop."""

    def __init__(self, shop: Shop):
        super().__init__(shop)
        self.shop, self.mandate = shop, new_mandate(shop, **LIMITS)
        self._add("products", sku="MUG", name="The mug", unit_amount=PRICE, stock=STOCK)
        self._add("shipping-options", name="Standard", amount=AMOUNT - QUANTITY * PRICE)

    def open(self) -> str:
        return self.client.create(
            items(MUG=QUANTITY),
            buyer={"email": f"{new_key('buyer')}@example.com"},
            shipping_address={**ADDRESS, "country": "US"},
        )

    def send(self, checkout_id: str, key: str, token: str) -> Reply:
        return super().send(checkout_id, key, token, mandate=self.mandate)

    def check_counted(self, purchases: int) -> None:
        """Check that the stock and the mandate count exactly `purchases`, and hold nothing."""
        stored = self.shop.get("{m}/products/MUG").json()["stock"]
        [listed] = self.shop.get("{m}/products").json()["data"]  # without the held items
        left = STOCK - purchases * QUANTITY
        assert (stored, listed["stock"]) == (left, left), f"{stored=}, {listed['stock']=}, {left=}"
        used = spent_and_held(self.shop, self.mandate)
        assert used == (purchases * AMOUNT, 0), f"spent and held: {used}, {purchases=}"

    def _add(self, collection: str, **fields) -> None:
        path = f"/merchants/{self.shop.id}/{collection}"
        response = self.shop.call("POST", path, fields, role="merchant")
        assert response.status == 201, response.content

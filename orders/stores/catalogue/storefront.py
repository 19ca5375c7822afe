"""Find and price the built-in catalogue's products."""

from __future__ import annotations

from orders.models import Merchant, Product
from orders.stores.base import UnknownProducts
from orders.stores.quotes import Cart, ProductPage, Quote, QuotedLine


class Catalogue:
    """A `Storefront` that reads only the database, so it can quote inside a transaction."""

    def __init__(self, merchant: Merchant) -> None:
        self._merchant = merchant

    def find_products(
        self, *, query: str = "", sku: str = "", cursor: str = "", limit: int = 20
    ) -> ProductPage:
        raise NotImplementedError

    def quote(self, cart: Cart) -> Quote:
        skus = [item.sku for item in cart.items]
        rows = Product.objects.filter(merchant=self._merchant, sku__in=skus, is_active=True)
        products = {product.sku: product for product in rows}
        if unknown := [sku for sku in skus if sku not in products]:
            raise UnknownProducts(unknown)
        lines = tuple(
            QuotedLine(
                sku=item.sku,
                name=products[item.sku].name,
                quantity=item.quantity,
                unit_amount=products[item.sku].unit_amount,
                subtotal=products[item.sku].unit_amount * item.quantity,
                stock=products[item.sku].stock,
            )
            for item in cart.items
        )
        return Quote(currency=self._merchant.currency, lines=lines)

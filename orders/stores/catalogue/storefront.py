"""Find and price the built-in catalogue's products."""

from __future__ import annotations

from django.utils import timezone

from orders.models import DiscountCode, Merchant, Product, ShippingOption, TaxRate
from orders.stores.base import UnknownProducts
from orders.stores.catalogue.fields import normal_code
from orders.stores.catalogue.pricing import PriceList, price_cart
from orders.stores.catalogue.search import find_products, search_products
from orders.stores.quotes import Cart, ProductPage, Quote

__all__ = ["Catalogue", "search_products"]


class Catalogue:
    """A `Storefront` that reads only the database, so it can quote inside a transaction."""

    def __init__(self, merchant: Merchant) -> None:
        self._merchant = merchant

    def find_products(
        self, *, query: str = "", sku: str = "", cursor: str = "", limit: int = 20
    ) -> ProductPage:
        return find_products(self._merchant, query=query, sku=sku, cursor=cursor, limit=limit)

    def quote(self, cart: Cart) -> Quote:
        """Price a cart with three queries, and a fourth if it has discount codes."""
        merchant, skus = self._merchant, [item.sku for item in cart.items]
        rows = Product.objects.filter(merchant=merchant, sku__in=skus, is_active=True)
        rows = rows.only("sku", "name", "unit_amount", "stock", "requires_shipping", "taxable")
        products = {row.sku: row for row in rows}
        if unknown := [sku for sku in skus if sku not in products]:
            raise UnknownProducts(unknown)
        rates = TaxRate.objects.filter(merchant=merchant)
        # Without an address, it only matters whether there is any rate.
        rates = rates.filter(country=cart.address["country"]) if cart.address else rates[:1]
        codes = DiscountCode.objects.filter(
            merchant=merchant, code__in=[normal_code(code) for code in cart.discount_codes]
        )
        prices = PriceList(
            currency=merchant.currency,
            products=products,
            shipping_options=list(ShippingOption.objects.filter(merchant=merchant)),
            tax_rates=list(rates),
            discount_codes={code.code: code for code in codes},
        )
        return price_cart(cart, prices, now=timezone.now())

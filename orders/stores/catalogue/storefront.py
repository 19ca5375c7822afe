"""Find and price the built-in catalogue's products."""

from __future__ import annotations

from django.db.models import Q, QuerySet
from django.utils import timezone

from orders import search_words
from orders.base.inline import planned_for_a_page
from orders.core import paging
from orders.models import DiscountCode, Merchant, Product, ShippingOption, TaxRate
from orders.search.text_matches import HasWords
from orders.stores.base import UnknownProducts
from orders.stores.catalogue.fields import normal_code
from orders.stores.catalogue.pricing import PriceList, price_cart
from orders.stores.quotes import Cart, ListedProduct, ProductPage, Quote

MAX_QUERY_LENGTH = 200
FEW_MATCHES = 500


def search_products(merchant: Merchant, query: str = "") -> QuerySet[Product]:
    """Return the products, active or not, whose name and SKU have words that start as `query`'s."""
    products = Product.objects.filter(merchant=merchant).defer("search")
    if not query.strip():
        return products
    words = search_words.query(query[:MAX_QUERY_LENGTH], merchants=[merchant.id])
    if not words:
        return products.none()
    # PostgreSQL overestimates prefix matches, and would walk the whole catalogue for a rare word.
    with planned_for_a_page():
        ids = list(
            Product.objects.filter(HasWords(words)).values_list("id", flat=True)[:FEW_MATCHES]
        )
    return products.filter(HasWords(words) if len(ids) == FEW_MATCHES else Q(id__in=ids))


class Catalogue:
    """A `Storefront` that reads only the database, so it can quote inside a transaction."""

    def __init__(self, merchant: Merchant) -> None:
        self._merchant = merchant

    def find_products(
        self, *, query: str = "", sku: str = "", cursor: str = "", limit: int = 20
    ) -> ProductPage:
        """Return active products in the order of their SKUs."""
        rows = search_products(self._merchant, query).filter(is_active=True)
        products, last = paging.page_of(
            rows.filter(sku=sku) if sku else rows,
            order=("sku",),
            size=limit,
            after=paging.read_cursor("product", cursor) if cursor else (),
        )
        listed = tuple(
            ListedProduct(
                sku=product.sku,
                name=product.name,
                currency=self._merchant.currency,
                unit_amount=product.unit_amount,
                stock=product.stock,
                description=product.description,
                image_url=product.image_url,
                requires_shipping=product.requires_shipping,
                taxable=product.taxable,
                group=product.group,
                options=product.options,
                category=product.category,
                url=product.url,
                brand=product.brand,
                gtin=product.gtin,
            )
            for product in products
        )
        return ProductPage(
            products=listed, next_cursor=paging.spell_cursor("product", last) if last else None
        )

    def quote(self, cart: Cart) -> Quote:
        """Price a cart with three queries, and a fourth if it has discount codes."""
        merchant, skus = self._merchant, [item.sku for item in cart.items]
        rows = Product.objects.filter(merchant=merchant, sku__in=skus, is_active=True)
        products = {row.sku: row for row in rows.only("sku", "name", "unit_amount", "stock")}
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

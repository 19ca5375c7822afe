"""Search and list the built-in catalogue's products."""

from __future__ import annotations

from django.db.models import Q, QuerySet

from orders import search_words
from orders.base.inline import planned_for_a_page
from orders.core import paging
from orders.models import Merchant, Product
from orders.search.text_matches import HasWords
from orders.stores.quotes import ListedProduct, ProductPage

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


def find_products(
    merchant: Merchant, *, query: str, sku: str, cursor: str, limit: int
) -> ProductPage:
    """Return active products in the order of their SKUs."""
    rows = search_products(merchant, query).filter(is_active=True)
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
            currency=merchant.currency,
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

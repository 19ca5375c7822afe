"""Product fields and eligibility checks shared by both feeds."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Protocol

from django.utils.encoding import iri_to_uri

from orders.currencies import decimal_text
from orders.stores.catalogue.fields import clean
from orders.stores.feeds.sale_prices import Sale
from orders.stores.feeds.seller import Seller
from orders.stores.quotes import ListedProduct

MAX_TITLE_LENGTH, MAX_DESCRIPTION_LENGTH, MAX_BRAND_LENGTH = 150, 5000, 70


class Feed(Protocol):
    """A platform's file format, for one seller. A product's `stock` excludes held items."""

    extension: str
    footer: bytes
    max_id_length: int

    def __init__(self, seller: Seller) -> None: ...

    def missing_for_checkout(self) -> list[str]:
        """Return the settings that the platform's checkout needs and the seller lacks."""
        ...

    def warnings(self) -> list[str]: ...

    def problems(self, product: ListedProduct) -> Iterator[str]:
        """Yield each reason to leave the product out."""
        ...

    def header(self) -> bytes: ...

    def row(self, product: ListedProduct, sale: Sale | None = None) -> bytes: ...


def common_problems(product: ListedProduct) -> Iterator[str]:
    required = {
        "name": product.name.strip(),
        "page URL": valid("url", product.url),
        "picture": valid("url", product.image_url),
        "price": product.unit_amount > 0,
    }
    yield from (f"No {name}" for name, value in required.items() if not value)


def common_fields(
    product: ListedProduct, seller: Seller, sale: Sale | None, *, max_size_length: int
) -> dict[str, Any]:
    """Return the fields that have the same name and meaning on both platforms."""
    options = {name.casefold(): value for name, value in product.options.items()}
    size, colour = options.get("size", ""), options.get("color") or options.get("colour", "")
    is_in_stock = product.stock is None or product.stock > 0
    currency = product.currency
    description = product.description if product.description.strip() else product.name
    return {
        "title": product.name[:MAX_TITLE_LENGTH],
        "description": description[:MAX_DESCRIPTION_LENGTH],
        "price": _money(sale.regular_amount if sale else product.unit_amount, currency),
        "sale_price": _money(sale.amount, currency) if sale else "",
        "availability": "in_stock" if is_in_stock else "out_of_stock",
        "brand": (product.brand.strip() or seller.default_brand)[:MAX_BRAND_LENGTH],
        "gtin": valid("gtin", product.gtin),
        "size": size if len(size) <= max_size_length else "",
        "color": colour if len(colour) <= 40 else "",
    }


def _money(amount: int, currency: str) -> str:
    return f"{decimal_text(amount, currency)} {currency.upper()}"


def valid(field: str, text: str) -> str:
    """Return a connected store's value if the catalogue would accept it too, or else nothing."""
    with suppress(ValueError):
        return str(clean(field, text, ""))
    return ""


def uri(url: str) -> str:
    return iri_to_uri(url.strip())


def is_sold_in_checkout(product: ListedProduct, seller: Seller) -> bool:
    """Both platforms' checkouts are for physical goods."""
    return seller.offers_checkout and product.requires_shipping

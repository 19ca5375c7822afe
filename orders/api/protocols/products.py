"""List the products of a merchant's store, whether it is built in or remote."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any

import structlog

from orders.api import capacity
from orders.api.validation.catalogue_documents import ListedProductDocument
from orders.api.validation.inputs import Amount
from orders.checkouts.quoter import StoreNotReached
from orders.clock import database_now
from orders.core.access import Principal
from orders.core.paging import limit_of
from orders.errors import invalid
from orders.models import Merchant
from orders.stores.allowance import count_store_call
from orders.stores.base import ProductFilter, StoreUnavailable
from orders.stores.feeds.short_ids import full_sku
from orders.stores.filtered_pages import filtered_page
from orders.stores.listed_stock import less_held
from orders.stores.product_groups import ProductReader
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.registry import storefront_for
from orders.stores.transport import time_limit

log = structlog.get_logger(__name__)

TIMEOUT = 10  # seconds, for all the requests that one page takes
MAX_VARIANTS = 500


def product_page(
    principal: Principal, parameters: dict[str, str], *, group: str = ""
) -> dict[str, Any]:
    """Return a list response. Call it outside a transaction.

    If the store can look up `group`, its variants replace the search.

    Raises:
        Invalid, StoreNotReached, ServiceUnavailable, RateLimited
    """
    limit, filters = limit_of(parameters), product_filters(parameters)
    with reading_products(principal) as reader:
        if variants := reader.variants(group):
            page = ProductPage(products=tuple(variants[:MAX_VARIANTS]))
        else:
            sku = full_sku(principal.merchant_id, parameters.get("sku", ""))
            read = reader.batches(filters, query=parameters.get("q", ""), sku=sku)
            cursor = parameters.get("cursor", "")
            page = filtered_page(
                read, filters, cursor=cursor, limit=limit, is_remote=reader.is_remote
            )
        titles = reader.titles(page.products)
    return {
        "data": [_document(product, titles) for product in page.products],
        "next_cursor": page.next_cursor,
        "near": page.near,
    }


@contextmanager
def reading_products(principal: Principal) -> Iterator[ProductReader]:
    """Read the caller's store within the limits for one request, outside a transaction.

    Raises:
        StoreNotReached, ServiceUnavailable, RateLimited
    """
    merchant = Merchant.objects.select_related("store").get(id=principal.merchant_id)
    counted_at = database_now() if merchant.store else None
    try:
        with ExitStack() as stack:
            if merchant.store:
                count_store_call()
                stack.enter_context(capacity.slow_request(merchant.id))
                stack.enter_context(time_limit(TIMEOUT))
            yield ProductReader(
                storefront=storefront_for(merchant),
                is_remote=bool(merchant.store),
                merchant_currency=merchant.currency,
                less_held=partial(less_held, merchant, counted_at=counted_at),
            )
    except StoreUnavailable as error:
        log.warning("store_listing_failed", merchant=merchant.id, error=str(error))
        cause = "" if principal.is_agent else f" {error}"
        raise StoreNotReached(f"The merchant's store did not list its products.{cause}") from error


def _document(product: ListedProduct, titles: dict[str, str]) -> dict[str, Any]:
    is_reduced = product.regular_amount > product.unit_amount
    sale = {"regular_amount": product.regular_amount} if is_reduced else {}
    title = {"group_title": titles[product.group]} if product.group else {}
    return ListedProductDocument.of(product, stock=product.stock, **sale, **title)


def product_filters(parameters: dict[str, str]) -> ProductFilter:
    min_price, max_price = _price(parameters, "min_price"), _price(parameters, "max_price")
    if min_price is not None and max_price is not None and max_price < min_price:
        raise invalid("max_price", "Must not be less than min_price.")
    in_stock = parameters.get("in_stock", "").lower()
    if in_stock not in ("", "true", "false", "1", "0"):
        raise invalid("in_stock", "Must be true or false.")
    return ProductFilter(
        min_price=min_price, max_price=max_price, in_stock=in_stock in ("true", "1")
    )


def _price(parameters: dict[str, str], name: str) -> int | None:
    text = parameters.get(name, "")
    if not re.fullmatch("[0-9]{0,12}", text):
        raise invalid(name, Amount.expected)
    return int(text) if text else None

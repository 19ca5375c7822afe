"""Write a feed from any store's product listing, one page of products at a time."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from django.utils import timezone

from orders.clock import database_now
from orders.errors import Invalid
from orders.models import Merchant
from orders.stores.base import StoreUnavailable
from orders.stores.feeds.google import GoogleFeed
from orders.stores.feeds.openai import NO_BRAND, OpenAIFeed
from orders.stores.feeds.rows import Feed, valid
from orders.stores.feeds.sale_prices import sales_of
from orders.stores.feeds.seller import Seller
from orders.stores.feeds.short_ids import record_short_ids
from orders.stores.listed_stock import less_held
from orders.stores.quotes import ListedProduct
from orders.stores.registry import storefront_for

FEEDS: dict[str, type[Feed]] = {"openai": OpenAIFeed, "google": GoogleFeed}
CATALOGUE_PAGE_SIZE, STORE_PAGE_SIZE = 1000, 100
MAX_EXAMPLES = 5


@dataclass
class FeedReport:
    """`problems` counts the products that were left out, under each of their reasons."""

    listed: int = 0
    exported: int = 0
    warnings: list[str] = field(default_factory=list)
    problems: Counter[str] = field(default_factory=Counter)
    examples: defaultdict[str, list[str]] = field(default_factory=lambda: defaultdict(list))

    @property
    def lacks_brands(self) -> bool:
        return NO_BRAND in self.problems

    def problem_lines(self) -> list[str]:
        return [
            f"{problem}: {_counted(count, self.examples[problem])}"
            for problem, count in self.problems.most_common()
        ]


def feed_for(platform: str, seller: Seller) -> Feed:
    """Raises `Invalid` if the seller offers checkout without the settings that it needs."""
    feed = FEEDS[platform](seller)
    if seller.offers_checkout and (missing := feed.missing_for_checkout()):
        message = f"Checkout needs {' and '.join(missing)} in the merchant's settings."
        raise Invalid(message, errors={"checkout": [message]})
    return feed


def export_feed(
    *,
    merchant: Merchant,
    feed: Feed,
    write: Callable[[bytes], object],
    on_left_out: Callable[[str, list[str]], object] = lambda sku, problems: None,
    on_progress: Callable[[FeedReport], object] = lambda report: None,
) -> FeedReport:
    """Write every product that has the platform's required fields. Call it outside a transaction.

    Raises:
        StoreUnavailable: the listing is incomplete, so discard what was written.
    """
    report, warning_counts = FeedReport(warnings=feed.warnings()), Counter[str]()
    links, now = SharedLinks(), timezone.now()
    write(feed.header())
    for products in _pages(merchant):
        rows, sales = {}, sales_of(merchant, [product.sku for product in products], now=now)
        for product in products:
            problems = list(feed.problems(product))
            report.problems.update(problems)
            for problem in problems:
                if report.problems[problem] <= MAX_EXAMPLES:
                    report.examples[problem].append(product.sku)
            if problems:
                on_left_out(product.sku, problems)
            else:
                rows[product.sku] = feed.row(product, sales.get(product.sku))
                links.add(product)
                warning_counts.update(_product_warnings(product))
        record_short_ids(merchant.id, rows, max_length=feed.max_id_length)
        write(b"".join(rows.values()))
        report.listed += len(products)
        report.exported += len(rows)
        on_progress(report)
    write(feed.footer)
    report.warnings += [f"{warning}: {count:,}." for warning, count in warning_counts.items()]
    if skus := list(links.skus.values()):
        report.warnings.append(
            f"Page URLs that variants with different prices share: {_counted(len(skus), skus)}."
            " A platform may reject a product whose page shows another price, so give each its own."
        )
    return report


def _product_warnings(product: ListedProduct) -> Iterator[str]:
    if product.gtin and not valid("gtin", product.gtin):
        yield "Products exported without their invalid GTIN"
    if not product.description.strip():
        yield "Products exported with their name in place of a missing description"


def _counted(count: int, skus: list[str]) -> str:
    examples = [*skus[:MAX_EXAMPLES], *(["…"] if count > MAX_EXAMPLES else [])]
    return f"{count:,} ({', '.join(examples)})"


def _pages(merchant: Merchant) -> Iterator[list[ListedProduct]]:
    """Yield each SKU once, with the stock that is not held. Raises `StoreUnavailable`."""
    storefront = storefront_for(merchant)
    limit = STORE_PAGE_SIZE if merchant.store_id else CATALOGUE_PAGE_SIZE
    skus: set[str] = set()
    cursors: set[str] = set()
    cursor: str | None = ""
    while cursor is not None:
        if cursor in cursors:
            raise StoreUnavailable("The store returned the same page cursor twice.")
        cursors.add(cursor)
        counted_at = database_now() if merchant.store_id else None
        try:
            page = storefront.find_products(cursor=cursor, limit=limit)
        except Invalid as error:
            raise StoreUnavailable("The store rejected its own page cursor.") from error
        # A store's pages can overlap if its products change meanwhile.
        products = {product.sku: product for product in page.products if product.sku not in skus}
        skus.update(products)
        yield less_held(merchant, products.values(), counted_at=counted_at)
        cursor = page.next_cursor


class SharedLinks:
    """Keeps hashes, because a large catalogue's URLs would fill the memory."""

    def __init__(self) -> None:
        self._prices: dict[int, int] = {}
        self.skus: dict[int, str] = {}  # one for each link with several prices

    def add(self, product: ListedProduct) -> None:
        link = hash(product.url)
        if self._prices.setdefault(link, product.unit_amount) != product.unit_amount:
            self.skus.setdefault(link, product.sku)

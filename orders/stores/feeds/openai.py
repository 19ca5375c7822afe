"""OpenAI's product feed: one JSON object on each line."""

from __future__ import annotations

from collections.abc import Iterator

import orjson

from orders.stores.feeds.rows import common_fields, common_problems, is_sold_in_checkout, uri
from orders.stores.feeds.sale_prices import Sale
from orders.stores.feeds.seller import Seller
from orders.stores.feeds.short_ids import feed_id
from orders.stores.quotes import ListedProduct

NO_BRAND = "No brand"
# Valid in JSON, but some readers end a line at them.
_LINE_BREAKS = "\x85\u2028\u2029"


class OpenAIFeed:
    extension, footer = "jsonl", b""
    max_id_length = 100

    def __init__(self, seller: Seller) -> None:
        self._seller = seller
        self._seller_fields = {
            "seller_name": seller.name[:70],
            "seller_url": uri(seller.url),
            "seller_tos": seller.links.get("terms"),
            "seller_privacy_policy": seller.links.get("privacy"),
            "return_policy": seller.links.get("returns"),
            "store_country": seller.store_country,
            "target_countries": seller.target_countries,
        }

    def missing_for_checkout(self) -> list[str]:
        needed = {"terms": "terms of service", "privacy": "a privacy policy"}
        return [label for name, label in needed.items() if not self._seller.links.get(name)]

    def warnings(self) -> list[str]:
        """Only some editions of the specification require these fields."""
        names = ("seller_url", "return_policy", "store_country", "target_countries")
        return [
            f"The feed has no {name.replace('_', ' ').replace('url', 'URL')}, which OpenAI may"
            " require."
            for name in names
            if not self._seller_fields[name]
        ]

    def problems(self, product: ListedProduct) -> Iterator[str]:
        yield from common_problems(product)
        if not (product.brand.strip() or self._seller.default_brand):
            yield NO_BRAND

    def header(self) -> bytes:
        return b""

    def row(self, product: ListedProduct, sale: Sale | None = None) -> bytes:
        # Its dates have no time of day, so a future sale could be advertised before it starts.
        sale = sale if sale and sale.is_running else None
        fields = {
            "item_id": feed_id(product.sku, self.max_id_length),
            **common_fields(product, self._seller, sale, max_size_length=20),
            "url": uri(product.url),
            "image_url": uri(product.image_url),
            "product_category": product.category,
            "is_digital": not product.requires_shipping,
            "group_id": product.group,
            "listing_has_variations": bool(product.group),
            "variant_dict": product.options if product.group else {},
            "is_eligible_search": True,
            "is_eligible_checkout": is_sold_in_checkout(product, self._seller),
            **self._seller_fields,
        }
        if sale and sale.period:
            start, end = (time.date() for time in sale.period)
            fields |= {"sale_price_start_date": start, "sale_price_end_date": end}
        known = {name: value for name, value in fields.items() if value or value is False}
        line = orjson.dumps(known, option=orjson.OPT_APPEND_NEWLINE)
        for character in _LINE_BREAKS:
            line = line.replace(character.encode(), b"\\u%04x" % ord(character))
        return line

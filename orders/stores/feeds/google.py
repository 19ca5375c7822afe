"""Google Merchant Center's product feed: RSS 2.0."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from hashlib import sha256
from html import escape
from typing import Any

from orders.stores.feeds.rows import common_fields, common_problems, is_sold_in_checkout, uri
from orders.stores.feeds.sale_prices import Sale
from orders.stores.feeds.seller import Seller
from orders.stores.feeds.short_ids import feed_id
from orders.stores.quotes import ListedProduct

MAX_ID_LENGTH = 50
# XML 1.0 cannot represent these, even escaped.
_NOT_XML = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


class GoogleFeed:
    extension, footer = "xml", b"</channel>\n</rss>\n"
    max_id_length = MAX_ID_LENGTH

    def __init__(self, seller: Seller) -> None:
        self._seller = seller

    def missing_for_checkout(self) -> list[str]:
        seller = self._seller
        needed = {
            "a return policy": seller.links.get("returns"),
            "a support email": seller.support_email,
        }
        return [label for label, value in needed.items() if not value]

    def warnings(self) -> list[str]:
        return []

    def problems(self, product: ListedProduct) -> Iterator[str]:
        return common_problems(product)

    def header(self) -> bytes:
        name, url = self._seller.name, uri(self._seller.url)
        channel = {"title": name, "link": url, "description": f"Products of {name}"}
        return (
            '<?xml version="1.0" encoding="UTF-8"?>\n'
            '<rss version="2.0" xmlns:g="http://base.google.com/ns/1.0">\n'
            f"<channel>{_elements(channel, prefix='')}\n"
        ).encode()

    def row(self, product: ListedProduct, sale: Sale | None = None) -> bytes:
        options = [{"name": name, "value": value} for name, value in product.options.items()]
        is_eligible = is_sold_in_checkout(product, self._seller)
        fields = {
            "id": feed_id(product.sku, self.max_id_length),
            **common_fields(product, self._seller, sale, max_size_length=100),
            "link": uri(product.url),
            "image_link": uri(product.image_url),
            "product_type": product.category[:750],
            "item_group_id": _group_id(product.group),
            "variant_option": options if product.group else [],
            "native_commerce": [{"checkout_eligibility": "true"}] if is_eligible else [],
        }
        if sale and sale.period:
            times = (time.isoformat(timespec="seconds") for time in sale.period)
            fields["sale_price_effective_date"] = "/".join(times)
        return f"<item>{_elements(fields)}</item>\n".encode()


def _group_id(group: str) -> str:
    if len(group) <= MAX_ID_LENGTH:
        return group
    return sha256(group.encode()).hexdigest()[:MAX_ID_LENGTH]


def _elements(fields: Mapping[str, Any], *, prefix: str = "g:") -> str:
    """Return an element for each text that is not empty, and for each mapping in a list."""
    return "".join(
        f"<{prefix}{name}>{content}</{prefix}{name}>"
        for name, value in fields.items()
        for content in (map(_elements, value) if isinstance(value, list) else [_text(value)])
        if content
    )


def _text(text: str) -> str:
    return escape(_NOT_XML.sub("", text), quote=False)

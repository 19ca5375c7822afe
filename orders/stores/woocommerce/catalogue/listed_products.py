"""Read product records, and describe them as agents see them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import Any
from urllib.parse import unquote

from orders.stores.quotes import ListedProduct
from orders.stores.woocommerce.catalogue import skus
from orders.stores.woocommerce.catalogue.products import (
    FIELDS,
    MAX_ATTRIBUTES,
    Product,
    stock_sku,
    variation_options,
)
from orders.stores.woocommerce.catalogue.variation_links import (
    GLOBAL_PREFIX,
    repaired_permalink,
    variation_link,
)
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import minor, plain_name, plain_text

Record = dict[str, Any]
LIST_FIELDS = (
    f"{FIELDS},catalog_visibility,short_description,description,images,image,permalink,"
    "categories,brands,tags,global_unique_id,on_sale,regular_price,variations"
)
MAX_VARIANTS = 1000  # of one variation with attributes that are set to "Any"
MAX_URL_LENGTH = 2000


def page_of(
    client: Client, route: str, filters: Mapping[str, str], *, offset: int, size: int
) -> list[Record]:
    """Return published products or variations in the order of their ids."""
    query = {"status": "publish", "orderby": "id", "order": "asc", "_fields": LIST_FIELDS}
    return client.get_list(route, {**query, **filters, "offset": offset, "per_page": size})


def listed_product(record: Record, currency: str) -> ListedProduct:
    """Describe a simple product. An attribute with one value counts as an option."""
    options = {
        plain_name(attribute["name"]): plain_name(attribute["options"][0])
        for attribute in islice(record.get("attributes") or (), MAX_ATTRIBUTES)
        if attribute.get("visible") and len(attribute["options"]) == 1
    }
    return replace(_listed(record, record, currency), options=options)


def listed_variants(record: Record, parent: Record, currency: str) -> Iterator[ListedProduct]:
    """Describe a variation, once for each choice of the attributes that are set to "Any"."""
    shared = _listed(record, parent, currency)
    for sku, choices in islice(skus.variants(record, parent), MAX_VARIANTS):
        options = variation_options(record, choices)
        values = ", ".join(options.values())
        yield replace(
            shared,
            sku=sku,
            name=plain_name(f"{parent['name']} - {values}" if values else parent["name"]),
            stock_sku=stock_sku(record, parent),
            group=skus.base_sku(parent),
            group_title=plain_name(parent["name"]),
            options=options,
            url=variation_link(repaired_permalink(shared.url), map(_selection, choices)),
        )


def term_names(record: Record, taxonomy: str) -> list[str]:
    return [plain_name(term["name"]) for term in record.get(taxonomy) or ()]


def _selection(choice: skus.Choice) -> tuple[str, str]:
    """A variation's permalink selects all but its "Any" attributes. Older stores give no slug."""
    attribute, name = choice.attribute, plain_name(choice.attribute["name"])
    if attribute.get("id"):
        name = unquote(attribute.get("slug") or "") or GLOBAL_PREFIX + name
    return name, plain_name(choice.value)


def _url(value: object) -> str:
    url = str(value or "")
    return url if len(url) <= MAX_URL_LENGTH else ""


def _listed(record: Record, parent: Record, currency: str) -> ListedProduct:
    product = Product.of(record)
    images = [record.get("image"), *(record.get("images") or ()), *(parent.get("images") or ())]
    url = _url(record.get("permalink"))
    regular = record.get("on_sale") and record.get("regular_price")
    return ListedProduct(
        sku=skus.base_sku(record),
        name=product.name,
        currency=currency,
        unit_amount=minor(product.price, currency),
        regular_amount=minor(regular, currency) if regular else 0,
        stock=product.stock,
        description=plain_text(parent.get("short_description") or parent.get("description")),
        image_url=_url(next((image["src"] for image in images if image), "")),
        requires_shipping=product.requires_shipping,
        taxable=product.is_taxable,
        category=plain_name(", ".join(term_names(parent, "categories")), max_length=500),
        url=url if url.startswith(("https://", "http://")) else "",
        brand=plain_name(", ".join(term_names(parent, "brands"))),
        gtin=plain_name(record.get("global_unique_id")).replace("-", ""),
    )

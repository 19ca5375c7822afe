"""Look up simple products and variations by SKU."""

from __future__ import annotations

import html
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import cache, partial
from itertools import islice
from typing import Any

from orders.stores.woocommerce.catalogue import skus
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import decimal, plain_name

FIELDS = (
    "id,parent_id,type,status,sku,name,price,purchasable,post_password,"
    "manage_stock,stock_quantity,stock_status,backorders_allowed,virtual,tax_status,attributes"
)
UNKNOWN_PRODUCT = "woocommerce_rest_product_invalid_id"
# These types cannot be bought directly, only through their variations or child products.
CONTAINERS = ("variable", "variable-subscription", "grouped", "external")
# WordPress removes or rewrites these in a query parameter.
SANITISED = re.compile(r"%[0-9a-fA-F]{2}|<[^>]*>?|\s{2,}")
SKUS_PER_REQUEST = 20
PAGE_SIZE = 100
MAX_TERM_PAGES = 10
MAX_ATTRIBUTES = 100  # that become a product's options
MAX_LISTED = 20  # choices in a message


@dataclass(frozen=True, slots=True, kw_only=True)
class Selection:
    """The value of an attribute that is set to "Any". The cart takes `key` and `value`."""

    label: str
    key: str
    value: str
    attribute_id: int = 0  # of a shop-wide attribute


@dataclass(frozen=True, slots=True, kw_only=True)
class Product:
    """`parent_id` is 0 unless this is a variation. `stock` is None if it is unlimited.

    `on_hand` is the store's count even if it allows backorders, and None if it keeps none.
    """

    id: int
    parent_id: int
    sku: str
    name: str
    price: Decimal
    stock: int | None
    is_for_sale: bool
    stock_sku: str = ""
    on_hand: int | None = None
    is_on_backorder: bool = False
    requires_shipping: bool = True
    is_taxable: bool = True
    selections: tuple[Selection, ...] = ()
    options: tuple[tuple[str, str], ...] = ()

    @classmethod
    def of(cls, record: dict[str, Any]) -> Product:
        return cls(
            id=int(record["id"]),
            parent_id=int(record["parent_id"]) if record.get("type") == "variation" else 0,
            sku=record["sku"],
            name=plain_name(record.get("name")) or skus.base_sku(record),
            price=decimal(record["price"] or 0),
            stock=stock_of(record),
            is_for_sale=is_published(record) and bool(record["purchasable"]),
            stock_sku=stock_sku(record),
            on_hand=_on_hand(record) if record["manage_stock"] else None,
            is_on_backorder=record["stock_status"] == "onbackorder",
            requires_shipping=not record.get("virtual"),
            is_taxable=record.get("tax_status", "taxable") == "taxable",
            options=tuple(variation_options(record).items()),
        )

    @property
    def ids(self) -> dict[str, int]:
        """The fields that link an order's line to this product."""
        if self.parent_id:
            return {"product_id": self.parent_id, "variation_id": self.id}
        return {"product_id": self.id}


def variation_options(record: skus.Record, choices: Iterable[skus.Choice] = ()) -> dict[str, str]:
    """Return a variation's own attributes, and the choices for those that are set to "Any"."""
    attributes = islice(record.get("attributes") or (), MAX_ATTRIBUTES)
    fixed = [(entry["name"], entry.get("option")) for entry in attributes]
    chosen = [(choice.attribute["name"], choice.value) for choice in choices]
    return {plain_name(name): plain_name(value) for name, value in fixed + chosen if value}


def by_sku(client: Client, skus: Iterable[str]) -> dict[str, Product]:
    """Return the products with exactly these SKUs, including ones that are not for sale.

    A SKU of the store's own takes precedence over one that Sarvex derives.
    """
    wanted = list(skus)
    found = {sku: Product.of(r) for sku, r in records_by_sku(client, wanted, FIELDS).items()}
    return found | by_derived_sku(client, [sku for sku in wanted if sku not in found])


def by_derived_sku(client: Client, wanted: list[str]) -> dict[str, Product]:
    return _DerivedSkus(client).find(wanted)


def describe_choices(client: Client, variation: Product) -> str:
    """Tell the buyer which SKUs buy a variation that has an attribute set to "Any"."""
    record, parent = (record_by_id(client, n, FIELDS) for n in (variation.id, variation.parent_id))
    if not (record and parent and (attributes := skus.open_attributes(record, parent))):
        return ""
    names = " and ".join(plain_name(c[0].attribute["name"]) for c in attributes if c)
    choices = [sku for sku, _ in islice(skus.variants(record, parent), MAX_LISTED + 1)]
    more = ", or another from the product list" if choices[MAX_LISTED:] else ""
    listed = ", ".join(choices[:MAX_LISTED])
    return listed and f"Choose its {names} with one of the SKUs {listed}{more}."


class _DerivedSkus:
    """Finds the products behind the SKUs that `skus` defines, reading each record once."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._by_id = cache(partial(record_by_id, client, fields=FIELDS))
        self._term_slugs = cache(partial(term_slugs, client))

    def find(self, wanted: list[str]) -> dict[str, Product]:
        bases = [base for sku in wanted for base, slugs in skus.candidate_splits(sku) if slugs]
        for named_id in filter(None, map(skus.product_id, (*wanted, *bases))):
            self._client.prefetch(record_by_id, named_id, FIELDS)
        records, found = records_by_sku(self._client, bases, FIELDS), {}
        for sku in wanted:
            for base, slugs in skus.candidate_splits(sku):
                product_id = skus.product_id(base)
                record = records.get(base) or (self._by_id(product_id) if product_id else None)
                if record and (product := self._product(record, base, slugs)):
                    found[sku] = product
                    break
        return found

    def _product(self, record: dict[str, Any], base: str, slugs: list[str]) -> Product | None:
        """Stock is held by SKU, so a product with its own SKU cannot also be bought as `wc-21`."""
        product = Product.of(record)
        parent = self._by_id(product.parent_id) if product.parent_id else None
        own = skus.base_sku(record, parent)
        is_too_long = len(skus.SEPARATOR.join((own, *slugs))) > skus.MAX_LENGTH
        is_named = base in (own, html.unescape(own)) or is_too_long
        attributes = skus.open_attributes(record, parent) if parent else []
        if record["type"] in CONTAINERS or not is_named or (slugs and not attributes):
            return None
        # Without valid choices, the cart rejects the item and the buyer is told what to choose.
        choices = skus.choose(attributes, slugs) or ()
        return replace(
            product,
            name=", ".join((product.name, *(plain_name(choice.value) for choice in choices))),
            stock_sku=stock_sku(record, parent),
            selections=tuple(map(self._selection, choices)),
            options=tuple(variation_options(record, choices).items()),
        )

    def _selection(self, choice: skus.Choice) -> Selection:
        """A value of a shop-wide attribute goes by its slug, which need not resemble its name."""
        guess = likely_selection(choice)
        slugs = self._term_slugs(guess.attribute_id) if guess.attribute_id else {}
        return replace(guess, value=slugs.get(plain_name(choice.value), choice.value))


def likely_selection(choice: skus.Choice) -> Selection:
    attribute, attribute_id = choice.attribute, int(choice.attribute.get("id") or 0)
    return Selection(
        label=plain_name(attribute["name"]),
        key=(attribute_id and attribute.get("slug")) or attribute["name"],
        value=choice.slug if attribute_id else choice.value,
        attribute_id=attribute_id,
    )


def term_slugs(client: Client, attribute_id: int) -> dict[str, str]:
    route = f"products/attributes/{attribute_id}/terms"
    terms = client.get_pages(route, "name,slug", size=PAGE_SIZE, max_pages=MAX_TERM_PAGES)
    return {plain_name(term["name"]): term["slug"] for term in terms}


def record_by_id(client: Client, product_id: int, fields: str) -> dict[str, Any] | None:
    """Return a product or a variation, or None if the store has none with this id."""
    reply = client.get(f"products/{product_id}", {"_fields": fields}, allow=UNKNOWN_PRODUCT)
    return None if reply.error else dict(reply.body)


def records_by_sku(
    client: Client, skus: Iterable[str], fields: str, *, containers: bool = False
) -> dict[str, dict[str, Any]]:
    """The store's filter ignores case and accents, so its results are matched again here."""
    wanted, found = dict.fromkeys(skus), dict[str, dict[str, Any]]()
    for sku_filter in _filters(list(wanted)):
        query = {**sku_filter, "per_page": PAGE_SIZE, "_fields": fields}
        for record in client.get_list("products", query):
            for sku in {record["sku"], html.unescape(record["sku"])} & wanted.keys():
                is_better = sku not in found or not is_published(found[sku])
                if (record["type"] in CONTAINERS) == containers and is_better:
                    found[sku] = record
    return found


def _filters(skus: list[str]) -> Iterator[dict[str, str]]:
    plain = []
    for sku in skus:
        if SANITISED.search(sku):
            if fragment := max((part.strip() for part in SANITISED.split(sku)), key=len):
                yield {"search_sku": fragment}
        elif "," in sku:
            yield {"sku": sku}  # A list of SKUs is also tried as one SKU.
        else:
            plain.append(sku)
    for start in range(0, len(plain), SKUS_PER_REQUEST):
        batch = plain[start : start + SKUS_PER_REQUEST]
        # To PHP, "0" is no filter.
        yield {"sku": "0,0" if batch == ["0"] else ",".join(batch)}


def is_published(record: dict[str, Any]) -> bool:
    return record["status"] == "publish" and not record.get("post_password")


def stock_of(record: dict[str, Any]) -> int | None:
    if record["stock_status"] == "outofstock":
        return 0
    if not record["manage_stock"] or record["backorders_allowed"]:
        return None
    return _on_hand(record)


def stock_sku(record: skus.Record, parent: skus.Record | None = None) -> str:
    """Return the name of the stock that a variation's SKUs share, or an empty string."""
    if record["manage_stock"] == "parent":
        return skus.id_sku(record["parent_id"])
    is_open = parent and skus.open_attributes(record, parent)
    return skus.base_sku(record, parent) if is_open else ""


def _on_hand(record: dict[str, Any]) -> int:
    return max(int(decimal(record["stock_quantity"] or 0)), 0)

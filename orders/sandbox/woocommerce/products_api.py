"""`wc/v3/products` and their variations."""

from __future__ import annotations

import re
from decimal import Decimal
from functools import partial
from zlib import crc32

from . import attributes, order_lines, products
from .shop import Record, Shop
from .wire import ApiError, Params, Reply, list_posts, paginate

STATUSES = ("any", "future", "trash", "draft", "pending", "private", "publish")
TYPES = ("simple", "grouped", "external", "variable")
NOT_SOLD = ("grouped", "external")
DESCRIPTIONS = ("description", "short_description")
STOCK_STATUSES = ("instock", "outofstock", "onbackorder")
PARENT_ONLY = (
    "slug",
    "short_description",
    "catalog_visibility",
    "sold_individually",
    "post_password",
    "categories",
    "brands",
    "tags",
)
# Each taxonomy, and the parameter that filters products by it.
TAXONOMIES = {"categories": "category", "brands": "brand", "tags": "tag"}


def list_products(shop: Shop, params: Params) -> Reply:
    found = _matching(shop, params)
    # Only a search by SKU also finds variations.
    by_sku = any(params.text(name) for name in ("sku", "search_sku", "search_name_or_sku"))
    if not by_sku and "sku" not in params.strings("search_fields"):
        found = [product for product in found if not product["parent_id"]]
    if types := params.strings("include_types", TYPES) or params.strings("type", TYPES):
        found = [product for product in found if product["type"] in types]
    return list_posts(shop, params, found, partial(_render, shop))


def list_variations(shop: Shop, params: Params, parent_id: int | None = None) -> Reply:
    found = [
        product
        for product in _matching(shop, params)
        if product["parent_id"] and parent_id in (None, product["parent_id"])
    ]
    return list_posts(shop, params, found, partial(_render_variation, shop))


def show_product(shop: Shop, params: Params, product_id: int) -> Reply:
    product = shop.get("products", product_id)
    if product is None:
        raise ApiError(404, "woocommerce_rest_product_invalid_id", "Invalid ID.")
    return Reply(_render(shop, product))


def update_stock(shop: Shop, params: Params, product_id: int) -> Reply:
    """A variation that shares its parent's count does not change it."""
    if product := shop.get("products", product_id):
        if product["stock"] is not None:
            product["stock"] += params.integer("inventory_delta", 0)
        product.setdefault("meta_data", [])
        order_lines.write_meta(shop, product, params)
    return show_product(shop, params, product_id)


def list_taxonomy(shop: Shop, params: Params, taxonomy: str) -> Reply:
    """List the categories, brands or tags that products have, by name."""
    paths = {path for product in shop.all("products") for path in _lineage(product, taxonomy)}
    terms = [
        _term(path) | {"parent": _term(path.rpartition(" > ")[0])["id"]} for path in sorted(paths)
    ]
    return paginate(params, sorted(terms, key=lambda term: term["name"]), dict)


def _lineage(product: Record, taxonomy: str) -> set[str]:
    """Return a product's terms, which are paths such as "Clothing > Hats", and their ancestors."""
    paths = [path.split(" > ") for path in product.get(taxonomy, ())]
    return {" > ".join(path[: end + 1]) for path in paths for end in range(len(path))}


def _term(path: str) -> Record:
    name = path.rpartition(" > ")[2]
    return {"id": crc32(path.encode()), "name": name, "slug": re.sub(r"\W+", "-", name.lower())}


def _matching(shop: Shop, params: Params) -> list[Record]:
    found = shop.all("products")
    if sku := params.text("sku"):
        candidates = (products.find_by_sku(shop, part) for part in {sku, *sku.split(",")})
        found = list({product["id"]: product for product in candidates if product}.values())
    status = params.choice("status", STATUSES, "any")
    found = [
        product
        for product in found
        if product["status"] == status or (status == "any" and product["status"] != "trash")
    ]
    if stock := params.choice("stock_status", STOCK_STATUSES):
        found = [product for product in found if products.stock_status(shop, product) == stock]
    lowest, highest = params.text("min_price"), params.text("max_price")
    if {lowest, highest} - {"", "0"}:
        ids_in_range = {
            pk
            for product in shop.all("products")
            if product["price"] != ""
            and Decimal(lowest or 0) <= products.price(product) <= Decimal(highest or "Infinity")
            for pk in (product["id"], product["parent_id"])
        }
        found = [product for product in found if product["id"] in ids_in_range]
    if parents := params.strings("parent"):
        found = [product for product in found if str(product["parent_id"]) in parents]
    for taxonomy, parameter in TAXONOMIES.items():
        if ids := set(params.strings(parameter)):
            found = [
                product
                for product in found
                if ids & {str(_term(path)["id"]) for path in _lineage(product, taxonomy)}
            ]
    searches = {
        "search": params.strings("search_fields") or ["name", *DESCRIPTIONS],
        "search_sku": ["sku"],
        "search_name_or_sku": ["name", "sku"],
    }
    for name, fields in searches.items():
        for word in params.text(name).lower().split():
            found = [
                product
                for product in found
                if any(word in product.get(field, "").lower() for field in fields)
            ]
    return found


def _render(shop: Shop, product: Record) -> Record:
    owner, parent = products.stock_owner(shop, product), products.parent_of(shop, product)
    status = products.stock_status(shop, product)
    variations = []
    if product["type"] == "variable":
        variations = [item for item in shop.all("products") if item["parent_id"] == product["id"]]
    cheapest = min(variations, key=products.price, default=product)
    slug = re.sub(r"\W+", "-", parent["name"].lower())
    return {
        "id": product["id"],
        "name": product["name"],
        "slug": slug,
        "permalink": f"{shop.url}/product/{slug}/",
        **shop.dates(created=product["created"], modified=product["modified"]),
        "type": product["type"],
        "status": product["status"],
        "catalog_visibility": parent["catalog_visibility"],
        **{name: product[name] and f"<p>{product[name]}</p>\n" for name in DESCRIPTIONS},
        "post_password": product["post_password"],
        "sku": product["sku"] or parent["sku"],
        "price": cheapest["sale_price"] or cheapest["price"],
        "regular_price": product["price"],
        "sale_price": product["sale_price"],
        "on_sale": bool(product["sale_price"]),
        "purchasable": products.is_purchasable(shop, product) and product["type"] not in NOT_SOLD,
        "virtual": product["virtual"],
        "downloadable": product["downloadable"],
        "tax_status": product["tax_status"],
        "tax_class": product["tax_class"],
        "manage_stock": product["stock"] is not None if owner is product else "parent",
        "stock_quantity": owner["stock"],
        "backorders": owner["backorders"],
        "backorders_allowed": owner["backorders"] != "no",
        "backordered": status == "onbackorder",
        "sold_individually": parent["sold_individually"],
        "shipping_required": not product["virtual"],
        "parent_id": product["parent_id"],
        **{name: [_term(path) for path in product.get(name, ())] for name in TAXONOMIES},
        "global_unique_id": product.get("global_unique_id", ""),
        "images": [{"id": 1, "src": product["image"], "alt": ""}] if product["image"] else [],
        "attributes": attributes.render(shop, product),
        "variations": [variation["id"] for variation in variations],
        "meta_data": product.get("meta_data", []),
        "stock_status": status,
        "_links": {"self": [{"href": shop.link(f"products/{product['id']}")}]},
    }


def _render_variation(shop: Shop, product: Record) -> Record:
    """On its own routes, a variation is named by its attributes alone."""
    body = _render(shop, product)
    images = body.pop("images")
    for name in PARENT_ONLY:
        del body[name]
    name = ", ".join(product["attributes"].values())
    return body | {"name": name, "image": images[0] if images else None}

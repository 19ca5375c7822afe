"""Render products and their variants in UCP's form. Both versions have the same shape."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from django.utils.encoding import iri_to_uri

from orders.accounting.line_items import with_options
from orders.stores.product_groups import product_title
from orders.stores.quotes import ListedProduct

Variants = Sequence[ListedProduct]

MAX_VARIANTS = 100  # of one product in a response


def render_product(product_id: str, variants: Variants, shown: Variants) -> dict[str, Any]:
    """The options and prices cover all `variants`. The first of `shown` is the featured one."""
    featured, by_price = shown[0], sorted(variants, key=lambda item: item.unit_amount)
    return _without_empty(
        {
            "id": product_id,
            "title": product_title(variants),
            "description": {"plain": featured.description},
            "url": iri_to_uri(featured.url),
            "categories": [
                {"value": value, "taxonomy": "merchant"} for value in _categories(featured.category)
            ],
            "price_range": {"min": _price(by_price[0]), "max": _price(by_price[-1])},
            "media": _media([featured, *variants]),
            "options": [
                {"name": name, "values": [{"label": label} for label in labels]}
                for name, labels in _options(variants).items()
            ],
            "variants": [_variant(item, featured.description) for item in shown[:MAX_VARIANTS]],
            "metadata": _without_empty({"brand": featured.brand}),
        }
    )


def render_selection(variants: Variants, selected: Mapping[str, str]) -> dict[str, Any]:
    """Return a product's detail fields: what a change to one selected option would lead to."""
    options = []
    for name, labels in _options(variants).items():
        others = with_selection(variants, {n: label for n, label in selected.items() if n != name})
        existing = {item.options.get(name) for item in others}
        available = {item.options.get(name) for item in others if _is_available(item)}
        values = [
            {"label": label, "exists": label in existing, "available": label in available}
            for label in labels
        ]
        options.append({"name": name, "values": values})
    return {"selected": _selected(selected), "options": options}


def with_selection(variants: Variants, selected: Mapping[str, str]) -> list[ListedProduct]:
    return [item for item in variants if _folded(selected) <= _folded(item.options)]


def relaxed(
    variants: Variants, selected: Mapping[str, str], preferences: Sequence[str]
) -> dict[str, str]:
    """Keep each selection that a variant has along with the more important ones."""
    ranks = {name.casefold(): rank for rank, name in enumerate(preferences)}
    kept: dict[str, str] = {}
    for name in sorted(selected, key=lambda name: ranks.get(name.casefold(), len(preferences))):
        if remaining := with_selection(variants, {name: selected[name]}):
            variants = remaining
            kept |= {
                n: v for n, v in variants[0].options.items() if n.casefold() == name.casefold()
            }
    return kept


def available_first(variants: Iterable[ListedProduct]) -> list[ListedProduct]:
    return sorted(variants, key=lambda item: not _is_available(item))


def _variant(item: ListedProduct, product_description: str) -> dict[str, Any]:
    title, is_available = with_options(item.name, item.options), _is_available(item)
    is_reduced = item.regular_amount > item.unit_amount
    has_own_description = item.description not in ("", product_description)
    return _without_empty(
        {
            "id": item.sku,
            "sku": item.sku,
            "barcodes": [{"type": "GTIN", "value": item.gtin}] if item.gtin else [],
            "title": title,
            "description": {"plain": item.description if has_own_description else title},
            "url": iri_to_uri(item.url),
            "price": _price(item),
            "list_price": _price(item) | {"amount": item.regular_amount} if is_reduced else None,
            "availability": {
                "available": is_available,
                "status": "in_stock" if is_available else "out_of_stock",
            },
            "options": _selected(item.options),
            "media": _media([item]),
        }
    )


def _categories(category: str) -> list[str]:
    """A comma separates categories, but is also part of "Food, Beverages & Tobacco > Tea"."""
    return list(filter(None, [category] if ">" in category else category.split(", ")))


def _options(variants: Variants) -> dict[str, list[str]]:
    labels: dict[str, list[str]] = {}
    for name, label in dict.fromkeys(pair for item in variants for pair in item.options.items()):
        labels.setdefault(name, []).append(label)
    return labels


def _folded(options: Mapping[str, str]) -> set[tuple[str, str]]:
    return {(name.casefold(), label.casefold()) for name, label in options.items()}


def _selected(options: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"name": name, "label": label} for name, label in options.items()]


def _media(variants: Variants) -> list[dict[str, str]]:
    urls = dict.fromkeys(item.image_url for item in variants[:MAX_VARIANTS] if item.image_url)
    return [{"type": "image", "url": iri_to_uri(url)} for url in urls]


def _price(item: ListedProduct) -> dict[str, Any]:
    return {"amount": item.unit_amount, "currency": item.currency.upper()}


def _is_available(item: ListedProduct) -> bool:
    return item.stock is None or item.stock > 0


def _without_empty(fields: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value}

"""Product attributes. A parent's attribute that a variation leaves out is set to "Any"."""

from __future__ import annotations

import re

from .shop import Record, Shop


def slug_of(text: str) -> str:
    return "-".join(re.findall(r"\w+", text.lower()))


def shared(shop: Shop, name: str) -> Record | None:
    """Return the shop-wide attribute with this name. Its `terms` map each value to its slug."""
    return next((item for item in shop.all("attributes") if item["name"] == name), None)


def meta_key(shop: Shop, name: str) -> str:
    return f"pa_{slug_of(name)}" if shared(shop, name) else slug_of(name)


def posted_value(shop: Shop, name: str, value: str) -> str:
    """A cart names a shop-wide attribute's value by its slug, and any other by its text."""
    attribute = shared(shop, name)
    return attribute["terms"].get(value, slug_of(value)) if attribute else value


def choices(shop: Shop, parent: Record) -> dict[str, list[str]]:
    """Return the values of each attribute that a variable product's variations differ in."""
    found = {name: list(values) for name, values in parent.get("options", {}).items()}
    for product in shop.all("products"):
        if product["parent_id"] == parent["id"]:
            for name, value in product["attributes"].items():
                if value not in found.setdefault(name, []) and value:
                    found[name].append(value)
    return found


def render(shop: Shop, product: Record) -> list[Record]:
    """Return a product's `attributes` in `wc/v3`."""

    def entry(name: str, **fields: object) -> Record:
        attribute = shared(shop, name)
        slug = meta_key(shop, name) if attribute or product["parent_id"] else name
        return {"id": attribute["id"] if attribute else 0, "name": name, "slug": slug, **fields}

    own = product["attributes"]
    if product["parent_id"]:
        return [entry(name, option=value) for name, value in own.items() if value]
    varied = choices(shop, product) if product["type"] == "variable" else {}
    values = {name: [value] for name, value in own.items()} | varied
    return [
        entry(name, position=position, visible=True, variation=name in varied, options=options)
        for position, (name, options) in enumerate(values.items())
    ]

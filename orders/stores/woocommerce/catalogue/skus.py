"""Derived SKUs for products without a unique store SKU. Pure functions over `wc/v3` records.

wc-21           product or variation 21, which has no SKU of its own
TEE-RED:medium  a variation with an attribute set to "Any", and the value to pack
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from hashlib import sha256
from itertools import product
from typing import Any

from orders.stores.woocommerce.values import plain_name

Record = Mapping[str, Any]
SEPARATOR = ":"
BY_ID = re.compile(r"wc-([1-9][0-9]{0,17})")
MAX_LENGTH = 100  # of a SKU in a checkout
MAX_CHOICES = 5  # attributes set to "Any" in one variation


@dataclass(frozen=True, slots=True, kw_only=True)
class Choice:
    """One value of an attribute that is set to "Any". `value` is in the store's spelling."""

    attribute: Record  # an entry of the parent's `attributes`
    value: str
    slug: str


def id_sku(product_id: int) -> str:
    return f"wc-{int(product_id)}"


def product_id(sku: str) -> int | None:
    match = BY_ID.fullmatch(sku)
    return int(match[1]) if match else None


def base_sku(record: Record, parent: Record | None = None) -> str:
    """Return a product's SKU without choices. A variation without its own shows its parent's."""
    sku = str(record["sku"])
    is_own = 0 < len(sku) <= MAX_LENGTH and not (parent and sku == parent["sku"])
    return sku if is_own else id_sku(record["id"])


def open_attributes(variation: Record, parent: Record) -> list[list[Choice]]:
    """Return the choices for each attribute that is set to "Any", in the parent's order."""
    fixed = {_key(entry) for entry in variation.get("attributes") or () if entry["option"] != ""}
    return [
        _choices(attribute)
        for attribute in parent.get("attributes") or ()
        if attribute.get("variation") and _key(attribute) not in fixed
    ]


def variants(variation: Record, parent: Record) -> Iterator[tuple[str, tuple[Choice, ...]]]:
    """Yield each SKU that buys the variation, with its choices. There may be very many."""
    base = base_sku(variation, parent)
    for choices in product(*open_attributes(variation, parent)):
        suffix = "".join(SEPARATOR + choice.slug for choice in choices)
        sku = (base if len(base + suffix) <= MAX_LENGTH else id_sku(variation["id"])) + suffix
        if len(sku) <= MAX_LENGTH and len(choices) <= MAX_CHOICES:
            yield sku, choices


def candidate_splits(sku: str) -> list[tuple[str, list[str]]]:
    """Return each way to read a SKU as a base and slugs, the longest base first.

    The store's own SKUs may contain the separator.
    """
    parts = sku.split(SEPARATOR)
    ends = range(len(parts), max(len(parts) - MAX_CHOICES - 1, 0), -1)
    return [(base, parts[end:]) for end in ends if (base := SEPARATOR.join(parts[:end]))]


def choose(attributes: list[list[Choice]], slugs: list[str]) -> tuple[Choice, ...] | None:
    """Return the choices that the slugs name, or None unless they name one for each attribute."""
    chosen = tuple(
        choice
        for choices, slug in zip(attributes, slugs, strict=False)
        for choice in choices
        if choice.slug == slug
    )
    return chosen if len(chosen) == len(attributes) == len(slugs) else None


def _key(attribute: Record) -> object:
    """Only an attribute that products share has an id."""
    return attribute.get("id") or plain_name(attribute["name"]).casefold()


def _choices(attribute: Record) -> list[Choice]:
    """Values such as "A+" and "A-" have the same slug, so each also gets a digest."""
    slugs = {
        value: "-".join(re.findall(r"\w+", plain_name(value).lower()))
        for value in map(str, attribute["options"])
    }
    counts = Counter(slugs.values())
    for value, slug in slugs.items():
        if not slug or counts[slug] > 1:
            digest = sha256(value.encode(errors="replace")).hexdigest()[:6]
            slugs[value] = f"{slug}-{digest}".lstrip("-")
    return [Choice(attribute=attribute, value=value, slug=slug) for value, slug in slugs.items()]

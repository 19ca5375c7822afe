"""Recognise a shop's variant in a stored product, where the SKU alone does not tell."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NotRequired, Protocol, TypedDict

MAX_IDENTIFIER_LENGTH = 100

Stored = Mapping[str, Any]


class Catalogue(Protocol):
    """`stored_products` for one merchant."""

    def __call__(self, *, with_shop_sku: bool = False) -> Iterator[Stored]: ...


class Variant(TypedDict):
    """`key` is unique in the shop: the SKU that would be derived if `sku` were empty."""

    key: str
    sku: str
    name: str
    group: str
    options: dict[str, str]
    is_for_sale: bool
    path: NotRequired[str]  # how the URL of its page ends
    image_url: NotRequired[str]


def identifier(text: str) -> str:
    """Fit text into a SKU or a group. Long texts stay distinct."""
    text = " ".join(text.split())
    if len(text) <= MAX_IDENTIFIER_LENGTH and text.isprintable():
        return text
    digest = hashlib.sha256(text.encode()).hexdigest()[:12]
    start = "".join(filter(str.isprintable, text[: MAX_IDENTIFIER_LENGTH - len(digest) - 1]))
    return f"{start}-{digest}"


def variant_key(base: str, options: Mapping[str, str]) -> str:
    """Return an identifier that does not depend on the order of the options, or ""."""
    return base and identifier(":".join([base, *(options[name] for name in sorted(options))]))


def stored_key(product: Stored) -> str:
    """Return the key of the variant that a product was imported from, or "" if it is unknown."""
    return product["shop_variant"] or variant_key(product["group"], product["options"])


def is_other_product(product: Stored, variant: Variant) -> bool:
    """Whether Shopify's handle, the name and the image all differ. A draft copy keeps the image."""
    handles = {key.partition(":")[0] for key in (stored_key(product), variant["key"])}
    if not variant["is_for_sale"]:
        variant = variant | {"image_url": ""}
    return len(handles - {""}) > 1 and not any(_likeness(product, variant))


def best_matches(product: Stored, variants: Iterable[Variant]) -> list[str]:
    """Return the sorted keys of the variants that are most like the product, if any is like it."""
    scores = {variant["key"]: _likeness(product, variant) for variant in variants}
    best = max(scores.values(), default=())
    return sorted(key for key, score in scores.items() if score == best and any(score))


def _likeness(product: Stored, variant: Variant) -> tuple[bool, ...]:
    """The strongest evidence comes first."""
    group, path, image = variant["group"], variant.get("path"), variant.get("image_url")
    has_options = variant_key("-", product["options"]) == variant_key("-", variant["options"])
    return (
        product["shop_variant"] == variant["key"],
        has_options and bool(group and product["group"] == group),
        has_options and bool(path and product["url"].partition("?")[0].endswith(path)),
        product["name"].casefold().split() == variant["name"].casefold().split(),
        has_options and bool(image and product["image_url"] == image),
    )

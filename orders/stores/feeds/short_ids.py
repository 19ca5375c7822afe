"""Shorten SKUs that a feed cannot publish, and accept those ids from agents."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from hashlib import sha256
from typing import Any

from django.db.models import Exists, OuterRef

from orders.models import FeedId, Product

LENGTH = 50
_SHORT_ID = re.compile(r"[A-Za-z0-9-]{1,30}_[0-9a-f]{19,}")


def feed_id(sku: str, max_length: int = LENGTH) -> str:
    """Return the SKU, or else its start and its hash. Platforms keep ids, so never change this."""
    if len(sku) <= max_length and sku.isprintable():
        return sku
    start = re.sub("[^A-Za-z0-9]+", "-", sku)[:30]
    return f"{start}_{sha256(sku.encode()).hexdigest()}"[:LENGTH]


def record_short_ids(merchant_id: str, skus: Iterable[str], *, max_length: int) -> None:
    rows = [
        FeedId(merchant_id=merchant_id, published=published, sku=sku)
        for sku in sorted(skus)  # so that concurrent exports cannot deadlock
        if (published := feed_id(sku, max_length)) != sku
    ]
    FeedId.objects.bulk_create(rows, ignore_conflicts=True)


def full_sku(merchant_id: str, name: str) -> str:
    """Return the SKU that a short id stands for. Any other name is returned as it is."""
    return _skus(merchant_id, [name]).get(name, name)


def with_full_skus(merchant_id: str, fields: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a cart request whose short ids are SKUs. Without any, it makes no query."""
    items = fields.get("line_items", ())
    if not (skus := _skus(merchant_id, [item["sku"] for item in items])):
        return fields
    items = [{**item, "sku": skus.get(item["sku"], item["sku"])} for item in items]
    return {**fields, "line_items": items}


def _skus(merchant_id: str, names: list[str]) -> dict[str, str]:
    if not (ids := [name for name in names if len(name) == LENGTH and _SHORT_ID.fullmatch(name)]):
        return {}
    # A catalogue that was imported from a feed has the ids as its own SKUs.
    own = Product.objects.filter(
        merchant=merchant_id, merchant__store=None, sku=OuterRef("published"), is_active=True
    )
    rows = FeedId.objects.filter(~Exists(own), merchant=merchant_id, published__in=ids)
    return dict(rows.values_list("published", "sku"))

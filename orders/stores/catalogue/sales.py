"""Work out a product's price when it is read, so that a sale starts and ends without a job."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Any

from django.db.models import BigIntegerField, Case, F, Q, When

from orders.models import Product

SALE_TIMES = ("sale_starts_at", "sale_ends_at")
SALE_FIELDS = ("sale_amount", *SALE_TIMES)


def prices_of(values: Mapping[str, Any]) -> Product:
    """Return a product with only its prices. `Model.__init__` would slow a large import down."""
    product = object.__new__(Product)
    vars(product).update({name: values.get(name) for name in ("unit_amount", *SALE_FIELDS)})
    return product


def has_sale(product: Product, now: datetime) -> bool:
    """Whether a sale is running or still to come."""
    return (
        product.sale_amount is not None
        and product.sale_amount < product.unit_amount
        and (product.sale_ends_at is None or now < product.sale_ends_at)
    )


def is_running(product: Product, now: datetime) -> bool:
    return has_sale(product, now) and (product.sale_starts_at or now) <= now


def current_price(product: Product, now: datetime) -> int:
    """Return the price that a buyer pays. `Product.unit_amount` is the regular price."""
    sale = product.sale_amount
    return sale if sale is not None and is_running(product, now) else product.unit_amount


def current_price_sql(now: datetime) -> Case:
    """Return `current_price` as an expression for a query on products."""
    running = (
        Q(sale_amount__lt=F("unit_amount"))
        & (Q(sale_starts_at=None) | Q(sale_starts_at__lte=now))
        & (Q(sale_ends_at=None) | Q(sale_ends_at__gt=now))
    )
    return Case(
        When(running, then="sale_amount"), default="unit_amount", output_field=BigIntegerField()
    )

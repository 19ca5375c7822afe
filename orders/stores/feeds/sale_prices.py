"""The catalogue's sales, as feeds publish them. A connected store lists only its current price."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from orders.models import Merchant
from orders.stores.catalogue.sales import SALE_FIELDS, has_sale, is_running

# Both formats need both ends of a period. A feed expires long before this one does.
OPEN_ENDED = timedelta(days=365)


@dataclass(frozen=True, slots=True, kw_only=True)
class Sale:
    """`period` has the first and last second in the merchant's time zone, if the price changes."""

    regular_amount: int
    amount: int
    is_running: bool
    period: tuple[datetime, datetime] | None


def sales_of(merchant: Merchant, skus: list[str], *, now: datetime) -> dict[str, Sale]:
    """Return the sales that are running or start within a year. No platform lists a free item."""
    if merchant.store_id:
        return {}
    zone, sales = ZoneInfo(merchant.time_zone), {}
    today = now.astimezone(zone).replace(hour=0, minute=0, second=0, microsecond=0)
    products = merchant.products.filter(sku__in=skus, sale_amount__gt=0)
    for product in products.only("merchant", "sku", "unit_amount", *SALE_FIELDS):
        start, end = product.sale_starts_at or today, product.sale_ends_at
        if not product.sale_amount or not has_sale(product, now) or start > now + OPEN_ENDED:
            continue
        has_started, period = is_running(product, now), None
        if end or not has_started:
            last = (end or start + OPEN_ENDED) - timedelta(seconds=1)
            period = start.astimezone(zone), last.astimezone(zone)
        sales[product.sku] = Sale(
            regular_amount=product.unit_amount,
            amount=product.sale_amount,
            is_running=has_started,
            period=period,
        )
    return sales

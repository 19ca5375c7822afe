"""Count how often the catalogue's discount codes have been used."""

from __future__ import annotations

from collections.abc import Iterable

from django.db.models import Sum

from orders.models import DiscountCode, StockHold


def times_used(codes: Iterable[DiscountCode]) -> dict[str, int]:
    """Return the uses of each code by its id, including those of payments in progress."""
    by_name = {StockHold.code_name(code.id): code for code in codes}
    merchants = {code.merchant_id for code in by_name.values()}
    holds = StockHold.objects.filter(merchant_id__in=merchants, store=None, sku__in=by_name)
    counts = dict(holds.values_list("sku").annotate(Sum("quantity")))
    return {code.id: counts.get(name, 0) for name, code in by_name.items()}

"""Find a merchant's empty tabs."""

from __future__ import annotations

from collections.abc import Mapping

from django.db.models import Exists, Model

from orders.models import Merchant


def empty_tabs(
    merchant: Merchant | None, models: Mapping[str, type[Model]], *, current: str
) -> set[str]:
    """Return the other tabs whose model has no row of the merchant. Staff see every tab."""
    if merchant is None:
        return set()
    checks = [Exists(model._default_manager.filter(merchant=merchant)) for model in models.values()]
    results = Merchant.objects.values_list(*checks).get(id=merchant.id)
    return {tab for tab, has_rows in zip(models, results, strict=True) if not has_rows} - {current}

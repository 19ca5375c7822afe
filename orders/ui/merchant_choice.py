"""Select a report's merchant. Staff choose one, and members always see their own."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q

from orders.models import Merchant
from orders.ui.viewer import Viewer

SUGGESTED = 200  # the maximum number of autocomplete suggestions
MAX_CANDIDATES = 10


class MerchantField(forms.CharField):
    """A merchant by its id or name. Autocomplete lists only the first `SUGGESTED`."""

    def __init__(self, **options: Any) -> None:
        attrs = {"list": "merchants", "autocomplete": "off", "spellcheck": "false"}
        super().__init__(label="Merchant", widget=forms.TextInput(attrs), **options)

    def clean(self, value: Any) -> Merchant | None:
        """Return the merchant, or None if the field is empty."""
        text = super().clean(value)
        if not text:
            return None
        rows = Merchant.objects.order_by("id")
        for condition in (Q(id=text.lower()), Q(name__iexact=text)):
            if len(matches := rows.filter(condition)[:2]) == 1:
                return matches[0]
        similar = rows.filter(Q(id__icontains=text) | Q(name__icontains=text))[:MAX_CANDIDATES]
        names = ", ".join(f"{merchant.id} ({merchant.name})" for merchant in similar)
        hint = f" Did you mean: {names}?" if names else ""
        raise forms.ValidationError(f"There is no merchant with this id.{hint}")


def suggested_merchants(viewer: Viewer) -> list[tuple[str, str]]:
    """Return ids and names to choose from; none for a member, who has one."""
    if viewer.merchant is not None:
        return []
    return list(Merchant.objects.order_by("id").values_list("id", "name")[:SUGGESTED])

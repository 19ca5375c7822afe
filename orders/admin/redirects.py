"""Redirects for the back office URLs of version 0.1.0."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from django.contrib.admin import ModelAdmin
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import NoReverseMatch, reverse
from django.views.decorators.http import require_safe

from idempotency.models import IdempotencyRecord
from orders.admin.lists import ReadOnlyModelAdmin


@require_safe
def search(request: HttpRequest) -> HttpResponse:
    return HttpResponseRedirect(reverse("admin:search", query=request.GET))


def charged_twice(admin: ModelAdmin[Any]) -> Callable[..., HttpResponse]:
    """Return a view that redirects from an order, checkout or key to its double-charge check."""
    assert isinstance(admin, ReadOnlyModelAdmin)

    @require_safe
    def view(request: HttpRequest, object_id: str) -> HttpResponse:
        row = admin.row(request, object_id)
        purchase_id = row.subject if isinstance(row, IdempotencyRecord) else row.pk
        try:
            url = reverse(
                "admin:purchase", args=[purchase_id], query=request.GET, fragment="charged-twice"
            )
        except NoReverseMatch:  # a key that belongs to no purchase
            url = reverse(
                "admin:idempotency_idempotencyrecord_change", args=[row.pk], query=request.GET
            )
        return HttpResponseRedirect(url)

    return view

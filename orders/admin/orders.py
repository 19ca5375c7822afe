"""Orders: former addresses, which lead to the pages that both web faces share."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse, HttpResponseNotAllowed, HttpResponseRedirect
from django.shortcuts import redirect
from django.urls import URLPattern, path, reverse

from orders.admin.evidence import evidence_of
from orders.admin.lists import PurchaseList
from orders.people.forms.order_offers import ORDER_STEPS


class OrderAdmin(PurchaseList):
    """Every order of every merchant; its list is that of all purchases."""

    def changelist_view(
        self, request: HttpRequest, extra_context: dict[str, Any] | None = None
    ) -> HttpResponse:
        """Lead to the list of purchases, narrowed alike."""
        if not self.has_view_permission(request):
            raise PermissionDenied("orders.view_order")
        if request.method not in {"GET", "HEAD"}:
            return HttpResponseNotAllowed(["GET", "HEAD"])
        query = request.GET.urlencode()
        address = reverse("admin:purchases")
        return redirect(f"{address}?{query}" if query else address)

    def steps(self, name: str) -> list[URLPattern]:
        """Return the address of an order's evidence, and former ones of its steps."""
        view = self.admin_site.admin_view
        return [
            *(
                path(f"<str:object_id>/{step.verb}/", view(_moved(step.verb)))
                for step in ORDER_STEPS
            ),
            path("<str:object_id>/evidence/", view(evidence_of(self)), name=f"{name}_evidence"),
        ]


def _moved(verb: str) -> Callable[..., HttpResponse]:
    """Return a view that leads from a step's former address to the one that it has now."""

    def moved(request: HttpRequest, object_id: str) -> HttpResponse:
        address = reverse(f"admin:{verb}", kwargs={"order_id": object_id})
        query = request.GET.urlencode()
        return HttpResponseRedirect(
            f"{address}?{query}" if query else address, preserve_request=True
        )

    return moved

"""Merchant page URLs of version 0.1.0 that redirect to today's pages."""

from __future__ import annotations

from http import HTTPStatus

from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse

from orders.people.viewer import NO_COPY, Viewer


def confirmation(
    request: HttpRequest, viewer: Viewer, order_id: str, verb: str, intent: str
) -> HttpResponse:
    """Redirect to the action's form. It keeps the intent, so the action cannot run twice."""
    order = viewer.order(order_id)
    if not viewer.may(permission := f"orders.{verb}_order"):
        raise PermissionDenied(permission)
    url = reverse(f"pages:{verb}", args=[order.id], query={"intent": intent})
    return HttpResponseRedirect(
        url, status=HTTPStatus.SEE_OTHER, headers={"Cache-Control": NO_COPY}
    )

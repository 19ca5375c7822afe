"""Redirects for the merchant page URLs of version 0.1.0."""

from __future__ import annotations

from http import HTTPStatus

from django.contrib import messages
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse

from orders.ui.forms.claims import earlier_request
from orders.ui.viewer import NO_STORE, Viewer


def confirmation(
    request: HttpRequest, viewer: Viewer, order_id: str, verb: str, intent: str
) -> HttpResponse:
    """Show a submitted form's result. Others have expired: 0.1.0 kept their values in a cookie."""
    order = viewer.order(order_id)
    viewer.require(f"orders.{verb}_order")
    if earlier_request(viewer, order.merchant_id, intent):
        url = reverse(f"pages:{verb}", args=[order.id], query={"intent": intent})
    else:
        messages.warning(request, "This form has expired. Check the order before you start again.")
        url = viewer.url("purchase", purchase_id=order.id)
    return HttpResponseRedirect(
        url, status=HTTPStatus.SEE_OTHER, headers={"Cache-Control": NO_STORE}
    )

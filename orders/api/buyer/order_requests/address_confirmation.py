"""The page behind the emailed link that confirms a new address. Opening it changes nothing."""

from __future__ import annotations

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_http_methods

from orders.api.buyer.buyer_responses import failure_page, page, redirect, shop_context
from orders.api.buyer.languages import choose_language
from orders.api.buyer.order_requests.request_forms import FORM_POLICY
from orders.api.buyer.order_requests.request_view import buyer_origin
from orders.core.buyers.address_books import is_move
from orders.core.buyers.address_confirmations import is_confirmation_secret, was_misdirected
from orders.core.messages.wording import address_lines
from orders.core.request_results import RequestResult
from orders.models import OrderRequest
from orders.order_requests.confirm_address import confirm_address


@require_http_methods(["GET", "HEAD", "POST"])
def address_confirmation(request: HttpRequest, request_id: str, secret: str) -> HttpResponse:
    if not is_confirmation_secret(request_id, secret):
        return page("not_found", status=404)
    try:
        row = OrderRequest.objects.select_related("order", "merchant").filter(id=request_id).first()
        if row is None:  # the signature proves that it existed, so a restore has lost it
            return page("unavailable", status=503)
        if was_misdirected(row.order, secret):
            return page("not_found", status=404)
        choose_language(request, row.merchant, row.order.checkout)
        if (action := request.POST.get("action")) in ("confirm", "confirm_once", "reject"):
            confirm_address(
                order_id=row.order_id,
                request_id=row.id,
                is_confirmed=action != "reject",
                is_once=action == "confirm_once",
                origin=buyer_origin(request),
            )
            return redirect(request.path)
        context = {
            **shop_context(row.merchant),
            "result": RequestResult(row),
            "is_move": is_move(row),
            "current_address": address_lines(row.order.shipping_address),
        }
        return page("address_confirmation", context, policies=[FORM_POLICY])
    except Exception as error:  # noqa: BLE001 (logged; a buyer must not get a problem document)
        return failure_page(error, request)

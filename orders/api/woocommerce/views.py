"""POST /woocommerce/orders/{id}/refund, the only route that accepts the plugin's key."""

from __future__ import annotations

from dataclasses import asdict

from django.http import HttpRequest, HttpResponse, JsonResponse
from django.utils import timezone

from orders.api.authentication import principal_of
from orders.api.bodies import read_body
from orders.api.capacity import slow_request
from orders.api.idempotent import claim_from
from orders.api.problems import response_for, response_for_code
from orders.api.validation.inputs import validated
from orders.api.woocommerce.refund_forms import FormInput, find_order, read_refund
from orders.api.woocommerce.results import Result, result_of, result_of_error
from orders.currencies import format_amount
from orders.errors import ServiceError
from orders.refunds.refund_from_store import refund_from_store, refund_key


def refund(request: HttpRequest, order_id: str) -> HttpResponse:
    """Return 200 with the result for staff, or a problem document if the request is unusable."""
    if request.method != "POST":
        response = response_for_code("method_not_allowed", "Use POST.", request)
        response.headers["Allow"] = "POST"
        return response
    try:
        status, message, questions = _refund(request, order_id)
    except Exception as error:  # noqa: BLE001 (returned as a problem document)
        return response_for(error, request)
    result = {
        "object": "refund_result",
        "status": status,
        "message": message,
        "questions": [asdict(question) for question in questions],
    }
    return JsonResponse(result, headers={"Cache-Control": "no-store"})


def _refund(request: HttpRequest, order_id: str) -> Result:
    principal = principal_of(request, is_store=True)
    fields = validated(FormInput, read_body(request))
    order = find_order(principal.merchant_id, order_id, fields)
    form = read_refund(order, fields)
    # The key is a digest of the form, so the fingerprint needs no body.
    key, path = refund_key(order, form), {"order_id": order_id}
    claim = claim_from(
        request, principal, key=key, route="refund_order", subject=order_id, path=path, body={}
    )
    try:
        with slow_request(principal.merchant_id, claim):
            response = refund_from_store(claim=claim, refund=form, now=timezone.now())
    except ServiceError as error:
        return result_of_error(error)
    return result_of(response, format_amount(form.amount, order.currency))

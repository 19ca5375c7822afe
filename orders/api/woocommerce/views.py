"""The only routes that accept the plugin's key."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict
from functools import partial
from typing import Any

from django.http import HttpRequest, HttpResponse, JsonResponse
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.api.authentication import principal_of
from orders.api.bodies import read_body
from orders.api.capacity import slow_request
from orders.api.idempotent import claim_from
from orders.api.problems import response_for, response_for_code
from orders.api.validation.inputs import validated
from orders.api.woocommerce.order_status import order_status
from orders.api.woocommerce.refund_forms import (
    FormInput,
    OfferInput,
    OrderInput,
    StatusInput,
    find_order,
    read_refund,
)
from orders.api.woocommerce.results import result_of, result_of_error
from orders.core.access import Principal
from orders.currencies import format_amount
from orders.errors import ServiceError
from orders.models import Order
from orders.refunds.refund_from_store import refund_from_store, refund_key
from orders.refunds.store_offers import send_offer

Json = dict[str, Any]


def refund(request: HttpRequest, order_id: str) -> HttpResponse:
    def run(principal: Principal, order: Order, fields: Json) -> Json:
        form = read_refund(order, fields)
        send = partial(refund_from_store, refund=form)
        # The key is a digest of the form, so the fingerprint needs no body.
        claim = _claim(request, principal, order, key=refund_key(order, form), body={})
        return _result(send, claim, format_amount(form.amount, order.currency))

    return _respond(request, order_id, FormInput, run)


def send_owed(request: HttpRequest, order_id: str) -> HttpResponse:
    def run(principal: Principal, order: Order, fields: Json) -> Json:
        amount = fields["amount"]
        send = partial(send_offer, order, amount=amount)
        claim = _claim(request, principal, order, key=fields["key"], body={"amount": amount})
        return _result(send, claim, format_amount(amount, order.currency))

    return _respond(request, order_id, OfferInput, run)


def status(request: HttpRequest, order_id: str) -> HttpResponse:
    def run(_: Principal, order: Order, fields: Json) -> Json:
        return order_status(order, refresh=fields["refresh"], now=timezone.now())

    return _respond(request, order_id, StatusInput, run)


def _respond(
    request: HttpRequest,
    order_id: str,
    schema: type[OrderInput],
    run: Callable[[Principal, Order, Json], Json],
) -> HttpResponse:
    """Return 200 with the result for staff, or a problem document if the request is unusable."""
    if request.method != "POST":
        response = response_for_code("method_not_allowed", "Use POST.", request)
        response.headers["Allow"] = "POST"
        return response
    try:
        principal = principal_of(request, is_store=True)
        fields = validated(schema, read_body(request))
        result = run(principal, find_order(principal.merchant_id, order_id, fields), fields)
    except Exception as error:  # noqa: BLE001 (returned as a problem document)
        return response_for(error, request)
    return JsonResponse(result, headers={"Cache-Control": "no-store"})


def _claim(request: HttpRequest, principal: Principal, order: Order, key: str, body: Json) -> Claim:
    path = {"order_id": order.id}
    return claim_from(
        request, principal, key=key, route="refund_order", subject=order.id, path=path, body=body
    )


def _result(send: Callable[..., ActionResponse], claim: Claim, money: str) -> Json:
    try:
        with slow_request(claim.merchant, claim):
            result = result_of(send(claim=claim, now=timezone.now()), money)
    except ServiceError as error:
        result = result_of_error(error)
    return {
        "object": "refund_result",
        "status": result.status,
        "message": result.message,
        "questions": [asdict(question) for question in result.questions],
    }

"""The tools that ask to cancel an order, to return its items or to change its address."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import Any

import orjson

from orders.api.mcp import advice
from orders.api.mcp.arguments import (
    AddressChangeArguments,
    Arguments,
    Caller,
    CancellationArguments,
    ReturnArguments,
    pop_key,
)
from orders.api.mcp.next_steps import compose, error_step, request_step
from orders.api.mcp.order_details import public_request
from orders.api.mcp.order_numbers import with_order_id
from orders.api.mcp.order_status import possible_request, with_withdrawal
from orders.api.mcp.shared_orders import as_shown_to, visible_order
from orders.api.protocols.checkouts import unless_lost
from orders.api.validation.inputs import StrictSerializer, validated
from orders.core.request_results import results_by_order, results_of
from orders.core.rules.item_rules import quantities_of
from orders.errors import Invalid
from orders.models import OrderRequest
from orders.order_requests.create_request import NewRequest, create_request
from orders.order_requests.further_requests import UnclearRequest
from orders.order_requests.records import OrderRequestError, request_of
from orders.payments.retries.keys import KeyReused

# A model may retry with a new key or none, and the merchant may have decided by then.
RETRY_WINDOW = timedelta(minutes=10)
TOOLS: dict[str, str] = {
    OrderRequest.Type.CANCEL: "request_cancellation",
    OrderRequest.Type.RETURN: "request_return",
    OrderRequest.Type.ADDRESS: "request_address_change",
}


def request_cancellation(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    return _request(caller, arguments, OrderRequest.Type.CANCEL, CancellationArguments)


def request_return(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    return _request(caller, arguments, OrderRequest.Type.RETURN, ReturnArguments)


def request_address_change(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    return _request(caller, arguments, OrderRequest.Type.ADDRESS, AddressChangeArguments)


def _request(
    caller: Caller, arguments: Arguments, request_type: str, form: type[StrictSerializer]
) -> dict[str, Any]:
    """Create the request and return its current state, which a stored response lacks."""
    arguments = with_order_id(caller, arguments)
    key = pop_key(arguments)
    fields = validated(form, arguments)
    with unless_lost(caller.call(), fields["order_id"]):
        order = visible_order(caller, fields["order_id"])
    claim = caller.claim(f"request_{request_type}", key=key, body=arguments)
    new = NewRequest(
        type=request_type,
        quantities=quantities_of(fields.get("line_items", ())),
        address=fields.get("shipping_address"),
        is_from_assistant=True,
        reason=fields.get("reason", ""),
    )
    try:
        response = create_request(
            claim=replace(claim, subject=order.id, route="create_request", content=""),
            new=new,
            retry_window=RETRY_WINDOW,
            now=caller.now,
        )
    except (OrderRequestError, Invalid, KeyReused) as error:
        step = error_step({"code": error.code, **error.extra_fields}, tool=TOOLS[request_type])
        if isinstance(error, UnclearRequest):
            step = advice.ADD_OR_CORRECT
        elif isinstance(error, OrderRequestError):
            offer = possible_request(caller, order, results_by_order([order])[order.id])
            step = compose(advice.REJECTED, notes=[advice.OFFERS.get(offer, "")])
        fields = {"next_step": step}
        fields = fields if new.address else with_withdrawal(caller, order, fields)
        raise advice.AdvisedError(
            error.code, error.detail, **fields, **error.extra_fields
        ) from error
    order.refresh_from_db()
    [result] = results_of([request_of(order, orjson.loads(response.body)["id"])])
    is_new = "Location" in response.headers and not response.replayed
    is_combined = quantities_of(result.request.line_items) != new.quantities
    document = {
        "order_id": order.id,
        "checkout_id": order.checkout_id,
        "request": public_request(result),
        "next_step": request_step(result, is_new=is_new, is_combined=is_combined),
    }
    document = as_shown_to(caller, order, document)
    return document if new.address else with_withdrawal(caller, order, document)

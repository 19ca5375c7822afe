"""The tool that pays. Its result is an order, a payment that is not settled yet, or an error."""

from __future__ import annotations

from typing import Any

import orjson
from django.db import InterfaceError, OperationalError
from rest_framework.exceptions import ValidationError

from idempotency.responses import ActionResponse
from orders.api.mcp import advice
from orders.api.mcp.arguments import Arguments, Caller, pop_checkout_id, pop_key
from orders.api.mcp.attempts import read_checkout_and_attempts, retry_or_start
from orders.api.mcp.budgets import step_after
from orders.api.mcp.checkout_results import payment_advice, payment_handlers
from orders.api.mcp.next_steps import OrderState, amended, error_document, order_step, payment_step
from orders.api.mcp.order_details import with_indexes, with_requests
from orders.api.mcp.order_status import order_urls, read_status
from orders.api.mcp.prices import with_paid_prices
from orders.api.mcp.schemas import PAYMENT
from orders.api.problems import response_for
from orders.api.protocols.buyer_advice import (
    DECLINES,
    MANDATE_LIMITS,
    NO_TOKEN,
    buyer_advice,
    cause_of,
)
from orders.api.protocols.checkouts import unless_lost
from orders.api.protocols.pay import PaymentRequest
from orders.api.protocols.shops import Shop, shop_of
from orders.api.validation.checkout_inputs import CompleteInput
from orders.api.validation.inputs import validated
from orders.base.actor_names import connection_id_of
from orders.checkouts.terms import TotalNotSeen
from orders.core import access
from orders.core.api_objects.order_documents import order_document
from orders.core.buyers.buyer_links import SEPARATOR
from orders.core.charge_details import SAVED
from orders.core.checkouts import retrieve_checkout
from orders.core.request_results import results_by_order
from orders.core.rules.checkout_rules import AmountChanged
from orders.errors import NotFound, ServiceError
from orders.handlers.base import KEY_TAKEN_ELSEWHERE
from orders.models import CheckoutSession
from orders.purchases.purchase_facts import facts_of_orders

Status = CheckoutSession.Status

ACCEPTED = 202
# After these errors, nothing is known about this call's payment or an earlier call's.
INCONCLUSIVE = ("service_unavailable", "internal_error", "idempotency_request_in_progress")


def complete_checkout(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    checkout_id, key = pop_checkout_id(arguments), pop_key(arguments)
    repeat_of, payment = arguments.pop("repeat_of", None), arguments.get("payment")
    uses_budget = isinstance(payment, dict) and payment.get("handler") == SAVED
    if uses_budget:
        # A token or mandate does not apply, so it must not make a retry look like a new attempt.
        arguments.pop("mandate", None)
        unknown = arguments["payment"].keys() - PAYMENT["properties"].keys()  # to be rejected
        arguments |= {"payment": {"handler": SAVED}} | {f"payment.{name}": "" for name in unknown}
    try:
        fields = validated(CompleteInput, arguments)
    except ValidationError as error:
        result = _advised_error(caller, checkout_id, _problem(caller, error))
        return _with_budget_advice(caller, result) if uses_budget else result
    if repeat_of:  # not a part of the claim, so a retry can leave it out
        fields["repeat_of"] = str(repeat_of).partition(SEPARATOR)[0]
    claim = caller.claim("complete_checkout", key=key, checkout_id=checkout_id, body=arguments)
    call, checkout = caller.call(), None
    try:
        shop = shop_of(claim.merchant)  # before the charge, as it can need the database
        with unless_lost(call, checkout_id):
            checkout, attempts = read_checkout_and_attempts(claim)
            request = PaymentRequest(
                http=caller.request,
                principal=caller.principal,
                fields=fields,
                defaults_from=checkout,
                default_return_url=call.buyer_url(checkout),
                now=caller.now,
            )
            response = retry_or_start(request, claim, attempts)
    except Exception as error:  # noqa: BLE001 (`response_for` logs it)
        result = _after_error(caller, checkout_id, _problem(caller, error, checkout))
    else:
        result = _result(caller, shop, checkout, response)
    if checkout and "order" in result:
        result = with_paid_prices(result, checkout)
    return _with_budget_advice(caller, result) if uses_budget else result


def _problem(
    caller: Caller, error: Exception, checkout: CheckoutSession | None = None
) -> dict[str, Any]:
    is_fixed = checkout and checkout.pricing is None  # the merchant's prices cannot be updated
    if isinstance(error, TotalNotSeen) or (isinstance(error, AmountChanged) and is_fixed):
        error = advice.AdvisedError(
            error.code, error.detail, advice.NEW_TOTAL, **error.extra_fields
        )
    problem: dict[str, Any] = orjson.loads(response_for(error, caller.request).content)
    return problem


def _with_budget_advice(caller: Caller, result: dict[str, Any]) -> dict[str, Any]:
    if "error" in result and connection_id_of(caller.principal.actor):
        error = result["error"]
        next_step = step_after(error["code"], error["message"])
        if "buyer_url" in result or error["code"] not in (*DECLINES, *MANDATE_LIMITS):
            result["next_step"] = next_step or result["next_step"]
    return result


def _result(
    caller: Caller, shop: Shop, checkout: CheckoutSession, response: ActionResponse
) -> dict[str, Any]:
    document, checkout_id = orjson.loads(response.body), checkout.id
    if document.get("object") == "order":
        if response.replayed:
            return _earlier_order(caller, checkout_id, document["order_id"])
        return _completed(caller, checkout, document | {"number": shop.public_number(document)})
    if response.status == ACCEPTED:
        return pending(checkout_id, next_action=document.get("next_action"))
    if "detail" not in document:
        detail = "The payment was cancelled before it was sent. Nothing was charged."
        document = {"code": "payment_canceled", "detail": detail, "retryable": False}
    return _after_error(caller, checkout_id, document)


def pending(checkout_id: str, *, next_action: dict[str, Any] | None = None) -> dict[str, Any]:
    next_step = payment_step(is_paying=True, needs_buyer=bool(next_action))
    result = {"status": "pending", "checkout_id": checkout_id, "next_step": next_step}
    if next_action:
        result["status"] = "requires_action"
        result["action_url"] = next_action["url"]
        result["action_expires_at"] = next_action["expires_at"]
    return result


def _earlier_order(caller: Caller, checkout_id: str, order_id: str) -> dict[str, Any]:
    """Return the order as it is now: it may have been voided or refunded since it was placed."""
    try:
        order = access.order(caller.principal, order_id)
        document, requests = order_document(order), results_by_order([order])[order.id]
        document["number"] = order.public_number
        document = with_requests(document, requests) if requests else document
        result = _completed(caller, order.checkout, document)
        status, state = read_status(caller, order, facts_of_orders([order])[order.id])
    except NotFound, OperationalError, InterfaceError:  # a cached order can outlive a restore
        return pending(checkout_id)
    has_changed = state.change or state.is_edited
    return result | status | {"next_step": order_step(state)} if has_changed else result


def _completed(caller: Caller, checkout: CheckoutSession, order: dict[str, Any]) -> dict[str, Any]:
    urls = order_urls(caller.call().buyer_url(checkout), amount_captured=order["amount_captured"])
    return {
        "status": "completed",
        "checkout_id": checkout.id,
        "order_id": order["order_id"],
        "order": with_indexes(order),
        **urls,
        "next_step": order_step(OrderState(order["number"], has_receipt="receipt_url" in urls)),
    }


def _after_error(caller: Caller, checkout_id: str, problem: dict[str, Any]) -> dict[str, Any]:
    """Return an error only if no other call of this caller has paid or may be paying."""
    code, operation = problem["code"], problem.get("operation")
    if code in INCONCLUSIVE:
        return pending(checkout_id)
    if code == "checkout_in_progress":
        if not operation or (operation.get("error") or {}).get("code") == KEY_TAKEN_ELSEWHERE:
            next_step = payment_step(is_paying=True, needs_review=True)
            return pending(checkout_id) | {"message": problem["detail"], "next_step": next_step}
        return pending(checkout_id, next_action=operation.get("next_action"))
    if code == "not_found":
        return error_document(problem)
    try:
        return _superseded(caller, checkout_id) or _error(caller, checkout_id, problem)
    except NotFound:
        return error_document(problem)
    except ServiceError, OperationalError, InterfaceError:
        return pending(checkout_id)


def _superseded(caller: Caller, checkout_id: str) -> dict[str, Any] | None:
    checkout = retrieve_checkout(caller.principal, checkout_id, now=caller.now)
    if checkout["status"] == Status.COMPLETING:
        return pending(checkout_id, next_action=(checkout["operation"] or {}).get("next_action"))
    if checkout["status"] == Status.COMPLETED and checkout["order_id"]:
        return _earlier_order(caller, checkout_id, checkout["order_id"])
    return None


def _error(caller: Caller, checkout_id: str, problem: dict[str, Any]) -> dict[str, Any]:
    handlers = payment_handlers(shop_of(caller.principal.merchant_id))
    return {"payment_handlers": handlers} | _advised_error(caller, checkout_id, problem)


def _advised_error(caller: Caller, checkout_id: str, problem: dict[str, Any]) -> dict[str, Any]:
    """Return the error, with the buyer's page as a next step if that can help."""
    result, cause = (
        error_document(problem),
        cause_of(problem["code"], problem.get("errors", ())),
    )
    page = buyer_advice(caller.request, caller.principal, checkout_id, cause=cause, short=True)
    if page is None:
        return result | {"next_step": advice.CHECK_STATUS} if cause == NO_TOKEN else result
    if cause == NO_TOKEN and connection_id_of(caller.principal.actor):
        checkout = retrieve_checkout(caller.principal, checkout_id, now=caller.now)
        result |= payment_advice(caller, checkout | {"buyer_url": page.url})
    elif cause == NO_TOKEN:
        result["error"]["message"] += f" {page.message}"
        result["next_step"] = advice.NO_TOKEN_ADVICE if page.can_pay else advice.NEEDS_PAYMENT
    else:
        result = amended(result, note=page.message)
    return result | {"buyer_url": page.url}

"""The tools that read orders, mandates and the status of a request."""

from __future__ import annotations

from typing import Any

from idempotency import request_log
from orders.api.mcp import advice
from orders.api.mcp.arguments import (
    CHECKOUT_ID,
    Arguments,
    Caller,
    MandateQuery,
    OrderQuery,
    pop_key,
)
from orders.api.mcp.budgets import budgets_step
from orders.api.mcp.cards.order_texts import order_meta
from orders.api.mcp.checkout_results import can_complete, current_checkout
from orders.api.mcp.next_steps import compose, order_step
from orders.api.mcp.order_details import with_requests
from orders.api.mcp.order_numbers import resolve_number
from orders.api.mcp.order_status import possible_request, read_status, with_withdrawal
from orders.api.mcp.prices import order_prices
from orders.api.mcp.purchase_references import referenced_checkout
from orders.api.mcp.schemas import ORDER_STATUS
from orders.api.mcp.shared_keys import (
    email_of,
    has_email,
    key_in_use,
    listed_mandates,
    pop_email,
    serves_many,
)
from orders.api.mcp.shared_orders import account_url, as_shown_to, visible_order
from orders.api.mcp.shop_notes import with_shop_notes
from orders.api.protocols.checkouts import unless_lost
from orders.api.protocols.pay import mandate_of
from orders.api.protocols.shops import shop_of
from orders.api.validation.inputs import EmptyInput, validated
from orders.base.actor_names import connection_id_of
from orders.clock import database_now
from orders.core import access
from orders.core.api_objects.mandate_documents import mandate_document
from orders.core.api_objects.order_documents import order_document
from orders.core.paging import page
from orders.core.purchase_status.flags import StatusFlag
from orders.core.request_results import results_by_order
from orders.core.sent_keys import uses_of
from orders.core.spending.mandate_usage import read_usage, read_usages
from orders.errors import NotFound, invalid
from orders.models import CheckoutSession, Operation
from orders.purchases.keys import idempotency_key_document
from orders.purchases.purchase_facts import facts_of_orders
from orders.purchases.purchases import merchant_order_document

Status = CheckoutSession.Status

# The outcomes of a retry under a new key, whose checkout an earlier call was paying for.
TOO_LATE = ("refused:checkout_already_completed", "refused:checkout_in_progress")


def get_order(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    arguments, warning = resolve_number(caller, arguments, read_only=True)
    order_id = validated(OrderQuery, arguments)["order_id"]
    with unless_lost(caller.call(), order_id):
        order = visible_order(caller, order_id)
    document = (
        order_document(order) if caller.principal.is_agent else merchant_order_document(order)
    )
    facts, requests = facts_of_orders([order])[order.id], results_by_order([order])[order.id]
    document |= order_prices(order) | {"_meta": order_meta(order, facts, requests)}
    document |= {"number": order.public_number, "checkout_id": order.checkout_id}
    status, state = read_status(caller, order, facts)
    current = [*requests[:1], *(result for result in requests[1:] if result.waiting_for)]
    state = state._replace(requests=current, offer=possible_request(caller, order, requests))
    notes = [
        advice.TRACKING if order.parcels and not state.has_ended else "",
        advice.DETAILS if any("replaces" in each for each in order.parcels or ()) else "",
    ]
    next_step = compose(order_step(state), warnings=[warning], notes=notes)
    result = with_requests(document, requests) | status | {"next_step": next_step}
    if not caller.from_card:
        result = with_shop_notes(order, result)
    return with_withdrawal(caller, order, as_shown_to(caller, order, result))


def get_mandate(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    """Return one mandate, or a page of those that the caller can see."""
    fields, now = validated(MandateQuery, arguments), database_now()
    if mandate_id := fields.get("mandate_id") or mandate_of(caller.request, {}):
        with unless_lost(caller.call(), mandate_id):
            mandate = access.mandate(caller.principal, mandate_id)
        document = mandate_document(mandate, read_usage(mandate.id, now=now))
        return document | {"next_step": _mandate_step(caller, [document])}
    rows = listed_mandates(caller, now=now)
    listed = page(rows, document=lambda row: {"row": row}, order=("-id",), parameters=fields)
    mandates = [item["row"] for item in listed["data"]]
    usages = read_usages((mandate.id for mandate in mandates), now=now)
    documents = [mandate_document(mandate, usages[mandate.id]) for mandate in mandates]
    return listed | {"data": documents, "next_step": _mandate_step(caller, documents)}


def _mandate_step(caller: Caller, mandates: list[dict[str, Any]]) -> str:
    principal = caller.principal
    if not can_complete(shop_of(principal.merchant_id), principal.actor):
        return "At this merchant, the buyer pays for each checkout at its `buyer_url`."
    if connection_id_of(principal.actor):
        return budgets_step(mandates, account_url(caller))
    if mandates:
        return "When you pay, send the id of the buyer's active mandate as `mandate`."
    if principal.requires_mandate:
        return "You cannot pay without a mandate. Ask the person you are acting for."
    return "You have no mandate, and need none to pay."


def get_request_status(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    """Return the state of the purchase that a key was used for, whichever key paid for it."""
    if not (key := pop_key(arguments)):
        raise invalid("idempotency_key", "This field is required.")
    with unless_lost(caller.call(), ""):
        checkout_id = _checkout_of(caller, key)
    needs_email = serves_many(caller) and checkout_id != referenced_checkout(caller)
    if needs_email and not email_of(checkout_id):
        raise key_in_use(caller, checkout_id)
    email = pop_email(arguments, required=needs_email)
    validated(EmptyInput, arguments)
    if needs_email and not has_email(checkout_id, email):
        raise NotFound("This key's purchase has another email.", next_step=advice.OTHER_EMAIL)
    checkout = current_checkout(caller, checkout_id)
    status, next_step = checkout["status"], checkout.pop("next_step")
    operation = checkout["operation"] or {}
    if status == Status.COMPLETING:
        status = "requires_action" if "action_url" in checkout else "pending"
    elif checkout.get("status_detail") == StatusFlag.CANCELLED:
        status = Status.CANCELED
    elif status == Status.OPEN and operation.get("status") == Operation.Status.FAILED:
        status = "payment_failed"
    result = {"idempotency_key": key, "status": status, "checkout_id": checkout_id}
    names = ("order_id", "action_url", *ORDER_STATUS)
    result |= {name: checkout[name] for name in names if checkout.get(name)}
    return result | {"checkout": checkout, "next_step": next_step}


def _checkout_of(caller: Caller, key: str) -> str:
    """Return the checkout that a key was sent for; one that it paid for takes precedence."""
    principal = caller.principal
    request_log.flush_and_wait()
    try:
        subject = idempotency_key_document(principal, key)["subject"] or ""
    except NotFound as error:
        actor = principal.actor if principal.is_agent else ""
        for use in uses_of(key, merchants=[principal.merchant_id], actor=actor):
            if use.outcome in TOO_LATE:
                return use.subject
        # The error can name the checkout of a rejected call, which may be another buyer's.
        message = "No call with this key has a result." if serves_many(caller) else error.detail
        raise NotFound(message, next_step=advice.UNKNOWN_KEY) from error
    if not CHECKOUT_ID.fullmatch(subject):
        raise invalid("idempotency_key", "This key was not used for a checkout.")
    return subject

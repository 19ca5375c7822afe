"""Derive a result's `next_step` from the state of its purchase. Pure functions.

A step is its warnings, one action, and notes on reading the result. It suggests at most one call.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from orders.api.mcp import advice, budgets
from orders.api.mcp.unknown_arguments import wish_step
from orders.api.mcp_server.jsonrpc import HTTP_ADVICE
from orders.base.order_numbers import format_number
from orders.checkouts.saved_payment import REPEAT_LIMIT
from orders.core.buyers.buyer_links import ID_PREFIX
from orders.core.request_results import CLOSED, RequestResult
from orders.models import OrderRequest

HTTP_FIELDS = frozenset({"type", "title", "status", "detail", "operation"})


class OpenCart(NamedTuple):
    """An open checkout, and what its reader can do with it."""

    can_change: bool = True
    can_complete: bool = True
    has_page: bool = False  # the buyer can finish it at `buyer_url`
    is_free: bool = False
    error_fields: Sequence[str] = ()
    lacks_address: bool = False
    has_invalid_code: bool = False
    has_failed: bool = False
    budget_step: str = ""  # a connected assistant's
    repeat_of: str = ""
    repeat_description: str = ""
    is_over_repeat_limit: bool = False
    notes: Sequence[str] = ()


class OrderState(NamedTuple):
    """An order, and what its reader can do with it. By default it is as it was placed."""

    number: str
    change: str = ""  # the status's title, once the purchase is no longer simply complete
    has_ended: bool = False
    is_reopened: bool = False
    is_shared: bool = False
    is_edited: bool = False  # in its store
    has_receipt: bool = False
    was_emailed: bool = False
    requests: Sequence[RequestResult] = ()
    offer: str = ""  # a type of request that would be accepted


def compose(action: str, *, warnings: Iterable[str] = (), notes: Iterable[str] = ()) -> str:
    return " ".join(filter(None, [*warnings, action, *notes]))


def amended(result: dict[str, Any], *, warning: str = "", note: str = "") -> dict[str, Any]:
    """Return the result with a further warning or note, neither of which changes its action."""
    return result | {"next_step": compose(result["next_step"], warnings=[warning], notes=[note])}


def cart_step(cart: OpenCart) -> str:
    warnings = [
        cart.repeat_description,
        cart.repeat_of and _repeat_warning(cart.repeat_of),
        advice.LAST_FAILED if cart.has_failed else "",
        advice.NOT_READY if cart.error_fields else "",
    ]
    return compose(_cart_action(cart), warnings=warnings, notes=cart.notes)


def _cart_action(cart: OpenCart) -> str:
    if cart.can_change and cart.error_fields:
        return _correction(cart)
    if cart.can_change and cart.has_invalid_code:
        return advice.INVALID_CODE
    if not cart.can_complete:
        return advice.GIVE_LINK if cart.has_page else advice.CANNOT_PAY
    if cart.budget_step not in ("", budgets.PAY):
        return cart.budget_step
    if cart.is_over_repeat_limit:
        return f"{REPEAT_LIMIT} {budgets.BY_REASON[REPEAT_LIMIT]}"
    if cart.budget_step:
        return budgets.PAY_AGAIN if cart.repeat_of else budgets.PAY
    action, payment = (
        (advice.FREE, {}) if cart.is_free else (advice.READY, {"payment": advice.TOKEN})
    )
    if cart.repeat_of:
        action = f"{advice.SECOND_ORDER} call {advice.pay('repeat_of', **payment)}."
    return f"{action} {advice.NO_TOKEN_ADVICE}" if cart.has_page and payment else action


def _correction(cart: OpenCart) -> str:
    """An error about anything else, such as the total, is corrected through the items."""
    fields = (field.partition(".")[0] for field in cart.error_fields)
    names = [name if name in advice.CORRECTIONS else "line_items" for name in fields]
    update = advice.update(**{name: advice.CORRECTIONS[name] for name in names})
    ask = (
        advice.NO_ADDRESS if cart.lacks_address else "Ask the buyer for a detail or another choice."
    )
    return compose(f"{ask} Then call {update}.", notes=[advice.OR_LINK if cart.has_page else ""])


def _repeat_warning(reference: str) -> str:
    is_own = reference.startswith(ID_PREFIX)
    return advice.OWN_REPEAT.format(reference) if is_own else advice.OTHER_REPEAT


def payment_step(*, is_paying: bool, needs_buyer: bool = False, needs_review: bool = False) -> str:
    """Return the step for a payment without an outcome. Only a paying call can be repeated."""
    if needs_buyer:
        return advice.NEEDS_BUYER if is_paying else advice.NEEDS_BUYER_ON_PAGE
    if needs_review:
        return advice.NEEDS_REVIEW if is_paying else advice.NEEDS_REVIEW_ON_PAGE
    return advice.PENDING if is_paying else advice.PENDING_ON_PAGE


def order_step(order: OrderState) -> str:
    warnings = [text for request in order.requests for text in _request_warnings(request)]
    reports = list(map(_request_report, order.requests))
    is_waiting = any(request.waiting_for for request in order.requests)
    if order.is_reopened:
        action = advice.REOPENED_SHARED if order.is_shared else advice.REOPENED
    elif order.has_ended:
        action = advice.ENDED
    elif order.change:
        action = advice.CHANGED
    else:
        action = advice.DO_NOT_PAY if reports else advice.PAID
    email = advice.EMAILED if order.was_emailed else advice.NOT_EMAILED
    receipt = [
        advice.RECEIPT if order.has_receipt else "",
        email if order.has_receipt or order.was_emailed else "",
    ]
    notes = [
        *reports,
        "" if reports and order.number else number_note(order.number),
        *([] if reports else receipt),
        advice.EDITED if order.is_edited else "",
        "" if order.is_reopened or is_waiting else advice.OFFERS.get(order.offer, ""),
    ]
    return compose(action, warnings=[order.change and f"{order.change}.", *warnings], notes=notes)


def number_note(number: str) -> str:
    if not (name := format_number(number)):
        return "The shop has not numbered this order yet. get_order shows its `number` later."
    return f"To the buyer this is order {name}; `order_id` is only for tools."


def request_step(result: RequestResult, *, is_new: bool, is_combined: bool) -> str:
    repeated = advice.STILL_PENDING if result.waiting_for else advice.REPEATED
    warnings = ["" if is_new else repeated, *_request_warnings(result)]
    items = ", ".join(result.items) if is_combined and result.waiting_for else ""
    notes = [
        items and advice.COMBINED.format(items),
        advice.NO_TAKING_BACK if result.waiting_for == "merchant" else "",
    ]
    return compose(_request_report(result), warnings=warnings, notes=notes)


def _request_warnings(result: RequestResult) -> list[str]:
    action, request = result.payment_action, result.request
    if request.type == OrderRequest.Type.ADDRESS:
        pending = advice.SAME_ADDRESS
    elif request.approved_at or request.withdrawal or result.remainder_message:
        pending = advice.NOT_REFUNDED
    else:
        pending = advice.NO_REFUND_YET
    return [
        pending if result.status == OrderRequest.Status.PENDING else "",
        advice.BUYER_CONFIRMS if result.waiting_for == "buyer" else "",
        advice.UNCONFIRMED if action and action.status != "succeeded" else "",
    ]


def _request_report(result: RequestResult) -> str:
    reply = advice.REPLY if result.request.message and result.status != CLOSED else ""
    return compose(f"Tell the buyer: {result.status_message}", notes=[reply])


def error_step(error: dict[str, Any], *, tool: str) -> str:
    """Return the step after one of the REST API's errors, in terms of the tool that failed."""
    code, is_request = error["code"], tool.startswith("request_")
    fields = {field.partition(".")[0] for field in error.get("errors", ())}
    if is_request and code == "idempotency_key_reused":
        return advice.NEW_KEY
    if code in advice.BY_CODE:
        return advice.BY_CODE[code]
    if code.startswith("mandate_"):
        return advice.ASK_OWNER
    if "repeat_of" in error:
        return compose(advice.PAY_REPEAT, warnings=[_repeat_warning(error["repeat_of"])])
    if error.get("retryable"):
        return advice.RETRY
    if "line_items" in fields and tool in ("create_checkout", "update_checkout"):
        return advice.CORRECT_ITEMS
    if "line_items" in fields and tool in ("request_cancellation", "request_return"):
        return advice.CORRECT_LINES
    if "shipping_address" in fields and tool == "request_address_change":
        return advice.CORRECT_ADDRESS
    return advice.CHANGE_TOTAL if "amount_total" in fields else advice.CORRECT


def error_document(problem: dict[str, Any], *, tool: str = "") -> dict[str, Any]:
    """Turn one of the REST API's problem documents into a tool's error."""
    error = {name: value for name, value in problem.items() if name not in HTTP_FIELDS}
    next_step = error.pop("next_step", "") or wish_step(error.get("errors", {}))
    next_step = next_step or error_step(error, tool=tool)
    message = HTTP_ADVICE.sub("", problem["detail"])
    return {"error": {"code": error["code"], "message": message, **error}, "next_step": next_step}

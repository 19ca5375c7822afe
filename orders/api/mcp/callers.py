"""Authorise and run calls to Sarvex's MCP tools."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import orjson
from django.db import InterfaceError, OperationalError
from django.http import HttpRequest
from django.utils import timezone

from orders.api.authentication import OPERATOR, Forbidden
from orders.api.mcp import advice, completion, guests, links, sign_ins
from orders.api.mcp.arguments import Arguments, Caller, pop_checkout_id
from orders.api.mcp.authentication import authenticate
from orders.api.mcp.blanks import given_arguments
from orders.api.mcp.cards.cart_meta import with_cart_meta
from orders.api.mcp.checkout_results import current_checkout
from orders.api.mcp.compact import compact
from orders.api.mcp.next_steps import error_document
from orders.api.mcp.shared_keys import serves_many
from orders.api.mcp_server.servers import ToolCall, ToolResult
from orders.api.problems import response_for
from orders.api.protocols import guest_limits
from orders.api.protocols.shops import shop_of
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.base.actor_names import connection_id_of, is_guest
from orders.core.access import Principal
from orders.errors import NotFound
from orders.payments.retries.keys import KeyReused

Action = Callable[[Caller, Arguments], dict[str, Any]]

COMPLETE, REQUEST_STATUS = "complete_checkout", "get_request_status"
# An unlisted argument, because a chat need not forward the `_meta` of a card's call.
FROM_CARD = "from_card"
# Any other tool needs credentials. Guests cannot pay, or anyone could test stolen cards here.
GUEST_TOOLS = frozenset(
    {
        "find_products",
        "get_shop_info",
        "create_checkout",
        "update_checkout",
        "get_checkout",
        "cancel_checkout",
        "get_order",
        "request_cancellation",
        "request_return",
        "request_address_change",
    }
)
USE_CHECKOUT_ID = f"To see whether a cart is paid, call {advice.GET_CHECKOUT}."


def is_offered(tool: str, principal: Principal) -> bool:
    """A guest also sees the tools that work after signing in, because clients keep the list."""
    merchant_id, actor = principal.merchant_id, principal.actor
    if tool == COMPLETE and not shop_of(merchant_id).offers_completion:
        return False
    if is_guest(actor):
        return tool in GUEST_TOOLS or is_sign_in_enabled(merchant_id)
    if tool == "sign_in":
        return bool(connection_id_of(actor)) and shop_of(merchant_id).accepts_guests
    return True


def run_tool(action: Action, call: ToolCall, *, read_only: bool) -> ToolResult:
    """Run a tool. A model sees tool errors, and only the client's user sees JSON-RPC errors."""
    tool = action.__name__
    try:
        principal = authenticate(call.request)
        is_listed = is_offered(tool, principal)
    except (OperationalError, InterfaceError) as error:
        if tool == COMPLETE:
            return _result(completion.pending(str(call.arguments.get("checkout_id", ""))))
        return _result(_error(error, call.request))
    # Signing in would not find a guest's idempotency key, which is not stored.
    if is_guest(principal.actor) and is_listed and tool not in {*GUEST_TOOLS, REQUEST_STATUS}:
        return sign_ins.ask_to_sign_in(call, principal.merchant_id)
    platform = f"MCP {call.client}".strip()
    caller = sender = Caller(
        request=call.request,
        principal=principal,
        platform=platform,
        now=timezone.now(),
        locale=call.locale,
        from_card=bool(call.arguments.get(FROM_CARD)),
    )
    try:
        guest_limits.count_request(call.request, principal)
        _check_access(tool, principal, read_only=read_only)
        sent = links.without_link(given_arguments(tool, call.arguments))
        caller, arguments = guests.enter_cart(caller, tool, sent)
        arguments = links.with_matching_id(caller, arguments)
        arguments.pop(FROM_CARD, None)
        if tool == COMPLETE and (caller.guest or not is_listed):
            action = _reject_payment
        with guest_limits.limited(call.request, principal):
            document = with_cart_meta(action(caller, arguments))
        if caller.guest:
            document = guests.with_secret(document, sent, actor=caller.guest)
    except Exception as error:  # noqa: BLE001 (`response_for` logs it)
        document = _error(error, call.request, tool=tool)
        if caller.guest and document["error"].get("order_id"):
            document["error"]["order_id"] += guests.secret_in(sent)
    code = document.get("error", {}).get("code")
    is_reused = document.get("next_step") == advice.BY_CODE[KeyReused.code]
    if is_reused and tool in ("create_checkout", COMPLETE) and serves_many(caller):
        document["next_step"] = advice.SHARED_KEY
    if code == NotFound.code or "pending_checkout_ids" in document:
        with suppress(OperationalError, InterfaceError):  # the result matters more than this
            document["next_step"] = sign_ins.step_for_unseen(
                sender, tool, document["next_step"], is_link=links.has_link(call.arguments)
            )
    return _result(document)


def _check_access(tool: str, principal: Principal, *, read_only: bool) -> None:
    """Raises `Forbidden`. `_reject_payment` handles a completion that is not allowed."""
    if principal.role == OPERATOR and not read_only:
        raise Forbidden("This tool requires an API key with the agent or merchant role.")
    is_allowed = tool in GUEST_TOOLS if is_guest(principal.actor) else is_offered(tool, principal)
    if not (is_allowed or tool == COMPLETE):
        raise Forbidden("This tool is not available to you.", next_step=USE_CHECKOUT_ID)


def _reject_payment(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    """Also report the checkout's state, since the buyer or an earlier call may have paid."""
    checkout = current_checkout(caller, pop_checkout_id(arguments))
    message = "You cannot pay for this checkout with a tool. This call charged nothing."
    error = _error(Forbidden(message, next_step=checkout["next_step"]), caller.request)
    names = ("checkout_id", "order_id", "buyer_url", "action_url", "payment_handlers")
    return error | {name: checkout[name] for name in names if checkout.get(name)}


def _error(error: Exception, request: HttpRequest, *, tool: str = "") -> dict[str, Any]:
    return error_document(orjson.loads(response_for(error, request).content), tool=tool)


def _result(document: dict[str, Any]) -> ToolResult:
    code = document["error"]["code"] if "error" in document else ""
    # Clients differ in whether a model reads the text or the structured result. `_meta` is for
    # the cards and for programs.
    meta = document.pop("_meta", {}) | {"sarvex/full": document}
    shown = orjson.dumps(compact(document))
    return ToolResult(document=shown, is_error=bool(code), error_code=code, meta=meta)

"""Sign a guest in as a buyer's connected assistant, at the same URL."""

from __future__ import annotations

import re
from typing import Any

import orjson

from orders.api.mcp.advice import NEEDS_REVIEW_ON_PAGE, error_document
from orders.api.mcp.arguments import Arguments, Caller
from orders.api.mcp.shared_orders import sharing_advice
from orders.api.mcp_server.jsonrpc import SERVER_ERROR, RpcError
from orders.api.mcp_server.servers import ToolCall, ToolResult
from orders.api.oauth.tokens import challenge
from orders.api.protocols.shops import shop_of
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.base.actor_names import connection_id_of, is_guest
from orders.core.access import Principal
from orders.errors import Unauthenticated

# These clients start OAuth for a tool's result, and not for a 401.
OPENAI_CLIENT = re.compile("openai|chatgpt|codex", re.IGNORECASE)
REQUIRED = "The buyer must sign in to use this tool."
CONNECT = (
    "Ask the buyer to connect their account, then call the tool again. For an earlier order, they"
    " sign in with its email and choose to share their orders."
)
AS_GUEST = "You are a guest: keep each `checkout_id` whole, because nothing else finds its cart."
INVITATION = (
    "If the buyer asks about an earlier order, call sign_in, then list_orders. If they want you to"
    " buy again later, call sign_in before you create a checkout."
)
FOR_EARLIER_ORDER = (
    "For an earlier order, call sign_in. The buyer signs in with the order's email, and chooses to"
    " share their orders."
)
NO_SIGN_IN = (
    "You cannot look up an order from another chat. The buyer can open the link at which they paid,"
    " or contact the shop: call get_shop_info."
)
ORDER_TOOLS = ("get_order", "request_cancellation", "request_return", "request_address_change")
CAN_SIGN_IN = "If the buyer wants you to buy again later, call sign_in before they pay."
EARLIER_CARTS = (
    "Carts that you made as a guest may be paid. Before you buy the same again, call get_checkout"
    " with their whole `checkout_id`. That adds an unpaid one to the account."
)


def sign_in(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    """A guest gets `ask_to_sign_in` instead, and its client repeats the call afterwards."""
    sharing = sharing_advice(caller) or "list_orders has the earlier orders of their email."
    return {"signed_in": True, "next_step": f"The buyer is signed in. {EARLIER_CARTS} {sharing}"}


def ask_to_sign_in(call: ToolCall, merchant_id: str) -> ToolResult:
    """Make the client start OAuth. Raises `RpcError`, unless the client needs a result."""
    header, code = challenge(call.request, merchant_id), Unauthenticated.code
    if not OPENAI_CLIENT.search(f"{call.request.META.get('HTTP_USER_AGENT')} {call.client}"):
        details = {"code": code, "retryable": False, "next_step": CONNECT}
        headers = {"WWW-Authenticate": header}
        raise RpcError(SERVER_ERROR, REQUIRED, status=401, data=details, headers=headers)
    problem = {"code": code, "detail": REQUIRED, "retryable": False, "next_step": CONNECT}
    header += f', error="insufficient_scope", error_description="{REQUIRED}"'
    return ToolResult(
        document=orjson.dumps(error_document(problem)),
        is_error=True,
        error_code=code,
        meta={"mcp/www_authenticate": [header]},
    )


def earlier_orders_note(tool: str, result: dict[str, Any], *, sender: Caller) -> str:
    """Return how the caller gets to see the orders that it did not place."""
    principal, code = sender.principal, result.get("error", {}).get("code")
    if not (tool == "list_orders" or (tool in ORDER_TOOLS and code == "not_found")):
        return ""
    if is_guest(principal.actor):
        return FOR_EARLIER_ORDER if is_sign_in_enabled(principal.merchant_id) else NO_SIGN_IN
    return sharing_advice(sender) if connection_id_of(principal.actor) else ""


def account_note(tool: str, result: dict[str, Any], *, sender: Principal) -> str:
    """Return the sign-in advice to append to a next step."""
    is_open = "payment_handlers" in result and result["next_step"] != NEEDS_REVIEW_ON_PAGE
    if is_guest(sender.actor):
        return CAN_SIGN_IN if is_open and is_sign_in_enabled(sender.merchant_id) else ""
    if not connection_id_of(sender.actor):
        return ""
    may_miss = tool == "list_orders" or result.get("error", {}).get("code") == "not_found"
    return EARLIER_CARTS if may_miss and shop_of(sender.merchant_id).accepts_guests else ""

"""Sign a guest in as a buyer's connected assistant, at the same URL."""

from __future__ import annotations

import re
from typing import Any

import orjson

from orders.api.mcp import advice
from orders.api.mcp.arguments import Arguments, Caller
from orders.api.mcp.next_steps import compose, error_document
from orders.api.mcp.shared_orders import sharing_advice
from orders.api.mcp_server.jsonrpc import SERVER_ERROR, RpcError
from orders.api.mcp_server.servers import ToolCall, ToolResult
from orders.api.oauth.tokens import challenge
from orders.api.protocols.shops import shop_of
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.base.actor_names import connection_id_of, is_guest
from orders.errors import Unauthenticated

# These clients start OAuth for a tool's result, and not for a 401.
OPENAI_CLIENT = re.compile("openai|chatgpt|codex", re.IGNORECASE)
REQUIRED = "The buyer must sign in to use this tool."
CONNECT = (
    "Ask the buyer to connect their account, then call the tool again. For an earlier order, they"
    " sign in with its email and choose to share their orders."
)
AS_GUEST = f"You are a guest. {advice.KEEP_ID}"
INVITATION = (
    "If the buyer asks about an earlier order, call sign_in, then list_orders. If they want you to"
    " buy again later, call sign_in before you create a checkout."
)
FOR_EARLIER_ORDER = (
    f"To read an earlier order here, call {advice.call('sign_in')}. The buyer signs in with the"
    " order's email, and chooses to share their orders."
)
NO_SIGN_IN = (
    "You cannot look up an order from another chat. The buyer can open the link at which they paid,"
    f" or contact the shop: call {advice.call('get_shop_info')}."
)
ORDER_TOOLS = ("get_order", "request_cancellation", "request_return", "request_address_change")
EARLIER_CARTS = (
    "Carts that you made as a guest may be paid. Before you buy the same again, read each by its"
    " whole `checkout_id`. That adds an unpaid one to the account."
)


def sign_in(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    """A guest gets `ask_to_sign_in` instead, and its client repeats the call afterwards."""
    sharing = sharing_advice(caller) or "list_orders shows the earlier orders of their email."
    return {"signed_in": True, "next_step": f"{EARLIER_CARTS} The buyer is signed in. {sharing}"}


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


def step_for_unseen(caller: Caller, tool: str, step: str, *, is_link: bool) -> str:
    """Add how to reach the purchases that the caller cannot see, without saying if any exist."""
    actor, merchant_id = caller.principal.actor, caller.principal.merchant_id
    was_guest = connection_id_of(actor) and shop_of(merchant_id).accepts_guests
    wants_order, remedy = is_link or tool in (*ORDER_TOOLS, "list_orders"), ""
    if wants_order and is_guest(actor):
        remedy = FOR_EARLIER_ORDER if is_sign_in_enabled(merchant_id) else NO_SIGN_IN
    elif wants_order and connection_id_of(actor):
        remedy = sharing_advice(caller)
    warnings = [EARLIER_CARTS if was_guest else ""]
    return compose(advice.OPEN_LINK if is_link else step, warnings=warnings, notes=[remedy])

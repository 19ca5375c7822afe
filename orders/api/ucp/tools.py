"""UCP's MCP transport: its operations as tools, and its protocol errors as JSON-RPC errors."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from typing import Any

import orjson
from django.http import HttpRequest

from idempotency.responses import ActionResponse
from orders.api.authentication import principal_of
from orders.api.idempotent import VISIBLE_ASCII, key_of
from orders.api.mcp_server import jsonrpc
from orders.api.mcp_server.servers import Server, Tool, ToolCall, ToolResult
from orders.api.ucp import cart_operations, catalogue, operations, tool_schemas
from orders.api.ucp.callers import Caller, identify, profile_url_of
from orders.api.ucp.errors import ProtocolError, invalid_field, protocol_error

DISCOVERY_FAILED = -32001
# Any other protocol error has the code `SERVER_ERROR`.
RPC_CODES = {
    "invalid_profile_url": DISCOVERY_FAILED,
    "profile_unreachable": DISCOVERY_FAILED,
    "profile_malformed": DISCOVERY_FAILED,
    "version_unsupported": DISCOVERY_FAILED,
    "digest_mismatch": jsonrpc.INVALID_REQUEST,
    "algorithm_unsupported": jsonrpc.INVALID_REQUEST,
    "invalid_request": jsonrpc.INVALID_PARAMS,
    "request_too_large": jsonrpc.INVALID_PARAMS,
    "idempotency_key_missing": jsonrpc.INVALID_PARAMS,
    "idempotency_key_invalid": jsonrpc.INVALID_PARAMS,
    "internal_error": jsonrpc.INTERNAL_ERROR,
}

INSTRUCTIONS = (
    "The Universal Commerce Protocol's shopping tools. Every call needs your profile's"
    ' URL in meta["ucp-agent"].profile. Find variants with search_catalog. Call create_checkout'
    " with their ids or with a `cart_id`, then update_checkout until the status"
    " is ready_for_complete, then complete_checkout. `messages` says what is missing. If you"
    " have no payment token, send no instrument: the result says whether the buyer can pay at"
    " `continue_url`. After they have paid, get_checkout returns the order. Without credentials, at"
    " most the catalogue and cart tools work: send the buyer to the cart's `continue_url`."
)


@dataclass(frozen=True, slots=True)
class _Arguments:
    """A tool call's arguments. Each accessor raises `ProtocolError` for a wrong value."""

    call: ToolCall
    body_name: str

    @property
    def meta(self) -> dict[str, Any]:
        meta = self.call.arguments.get("meta")
        return meta if isinstance(meta, dict) else {}

    @property
    def profile_url(self) -> str:
        agent, request = self.meta.get("ucp-agent"), self.call.request
        url = agent.get("profile") if isinstance(agent, dict) else None
        if not isinstance(url, str):
            content = 'Send the URL of your profile in meta["ucp-agent"].profile.'
            raise ProtocolError(400, "invalid_profile_url", content)
        if "HTTP_UCP_AGENT" in request.META and profile_url_of(request) != url:
            content = "The UCP-Agent header and `meta` name different profiles."
            raise ProtocolError(400, "invalid_profile_url", content)
        return url

    @property
    def id(self) -> str:
        resource_id = self.call.arguments.get("id")
        if not isinstance(resource_id, str):
            raise invalid_field("$.id", "Must be a string.")
        return resource_id

    @property
    def body(self) -> dict[str, Any]:
        body = self.call.arguments.get(self.body_name)
        if not isinstance(body, dict):
            raise invalid_field(f"$.{self.body_name}", "Must be an object.")
        resource_id = self.call.arguments.get("id")
        if resource_id and body.get("id") not in (None, resource_id):
            raise invalid_field(f"$.{self.body_name}.id", "Must be omitted. Use the `id` argument.")
        return body

    @property
    def content(self) -> str:
        """The digest for retries. It leaves out the JSON-RPC id and `meta`, which can differ."""
        return sha256(orjson.dumps(self.body, option=orjson.OPT_SORT_KEYS)).hexdigest()

    def key(self, *, required: bool = False) -> str:
        key = self.meta.get("idempotency-key")
        if key is None:
            key = key_of(self.call.request)
        elif not (isinstance(key, str) and VISIBLE_ASCII.fullmatch(key)):
            content = 'meta["idempotency-key"] must be 1 to 255 visible ASCII characters.'
            raise ProtocolError(400, "idempotency_key_invalid", content)
        if required and not key:
            content = 'Send a new UUID in meta["idempotency-key"], and the same one on every retry.'
            raise ProtocolError(400, "idempotency_key_missing", content)
        return key


Action = Callable[[Caller, _Arguments], ActionResponse]


def _create(caller: Caller, args: _Arguments) -> ActionResponse:
    return operations.create(caller, args.body, key=args.key(), content=args.content)


def _update(caller: Caller, args: _Arguments) -> ActionResponse:
    key = args.key()
    return operations.update(caller, args.id, args.body, key=key, content=args.content)


def _complete(caller: Caller, args: _Arguments) -> ActionResponse:
    key = args.key(required=True)
    return operations.complete(caller, args.id, args.body, key=key, content=args.content)


def _cancel(caller: Caller, args: _Arguments) -> ActionResponse:
    return operations.cancel(caller, args.id, key=args.key(required=True))


def _get(caller: Caller, args: _Arguments) -> ActionResponse:
    return operations.get(caller, args.id)


def _get_order(caller: Caller, args: _Arguments) -> ActionResponse:
    return operations.get_order(caller, args.id)


def _search_catalog(caller: Caller, args: _Arguments) -> ActionResponse:
    return catalogue.search(caller, args.body)


def _lookup_catalog(caller: Caller, args: _Arguments) -> ActionResponse:
    return catalogue.lookup(caller, args.body)


def _get_product(caller: Caller, args: _Arguments) -> ActionResponse:
    return catalogue.get_product(caller, args.body)


def _create_cart(caller: Caller, args: _Arguments) -> ActionResponse:
    return cart_operations.create(caller, args.body, key=args.key(), content=args.content)


def _get_cart(caller: Caller, args: _Arguments) -> ActionResponse:
    return cart_operations.get(caller, args.id)


def _update_cart(caller: Caller, args: _Arguments) -> ActionResponse:
    return cart_operations.update(caller, args.id, args.body, key=args.key(), content=args.content)


def _cancel_cart(caller: Caller, args: _Arguments) -> ActionResponse:
    return cart_operations.cancel(caller, args.id, key=args.key(required=True))


GUEST_ACTIONS = frozenset(
    {_search_catalog, _lookup_catalog, _get_product}
    | {_create_cart, _get_cart, _update_cart, _cancel_cart}
)


def _run(action: Action, call: ToolCall, *, body_name: str = "checkout") -> ToolResult:
    """Return a business outcome, also a negative one, as an ordinary result."""
    try:
        arguments = _Arguments(call, body_name)
        serves_guests = action in GUEST_ACTIONS
        caller = identify(call.request, arguments.profile_url, serves_guests=serves_guests)
        response = action(caller, arguments)
    except Exception as error:
        raise _rpc_error(protocol_error(error, call.request)) from error
    return ToolResult(document=response.body)


def _rpc_error(error: ProtocolError) -> jsonrpc.RpcError:
    details = error.document()
    if "Retry-After" in error.headers:
        details["retry_after"] = int(error.headers["Retry-After"])
    code = RPC_CODES.get(error.code, jsonrpc.SERVER_ERROR)
    return jsonrpc.RpcError(
        code, error.content, status=error.status, data=details, headers=error.headers
    )


def _check_api_key(request: HttpRequest) -> None:
    """Report a wrong key when the client connects. Listing the tools needs none."""
    api_key = request.META.get("HTTP_X_API_KEY", "").strip()
    if api_key or request.META.get("HTTP_AUTHORIZATION"):
        principal_of(request, api_key=api_key)


TOOLS = (
    Tool(
        name="create_checkout",
        title="Create a checkout",
        description="Start a purchase at the merchant's prices. Nothing is charged. Resolve the"
        " result's `messages` with update_checkout, then call complete_checkout. Never create"
        " another checkout to retry a payment. Send `line_items`, or a cart's `cart_id`.",
        input_schema=tool_schemas.CREATE,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _create),
        idempotent=False,
    ),
    Tool(
        name="get_checkout",
        title="Get a checkout",
        description="Read a checkout's status, totals and messages, and its order once it is"
        " completed. Call it every few seconds while the status is complete_in_progress.",
        input_schema=tool_schemas.GET,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _get),
        read_only=True,
    ),
    Tool(
        name="update_checkout",
        title="Update a checkout",
        description="Replace the checkout's items, buyer, fulfillment and discounts, and get the"
        " new totals. Send all of them: whatever you leave out is removed.",
        input_schema=tool_schemas.UPDATE,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _update),
    ),
    Tool(
        name="complete_checkout",
        title="Pay for a checkout",
        description="Charge the selected instrument and place the order, once the buyer has agreed"
        " to the total. If no result arrives, call it again with the same idempotency-key. The"
        " status complete_in_progress means that the payment may have succeeded: call get_checkout,"
        " and do not create another checkout. After payment_failed, use a new idempotency-key.",
        input_schema=tool_schemas.COMPLETE,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _complete),
        destructive=True,
    ),
    Tool(
        name="cancel_checkout",
        title="Cancel a checkout",
        description="Close an unpaid checkout for good. It is canceled only if the result's status"
        " says so: a payment in progress cannot be stopped.",
        input_schema=tool_schemas.CANCEL,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _cancel),
        destructive=True,
    ),
    Tool(
        name="get_order",
        title="Get an order",
        description="Read an order with its shipments and refunds. The id is the `order.id` of a"
        " completed checkout.",
        input_schema=tool_schemas.GET_ORDER,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _get_order),
        read_only=True,
    ),
    Tool(
        name="search_catalog",
        title="Search the catalogue",
        description="Find products by words or filters. The query * lists all of them. To buy one,"
        " use the id of one of its `variants`. For more, repeat the call with `pagination.cursor`.",
        input_schema=tool_schemas.SEARCH,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _search_catalog, body_name="catalog"),
        read_only=True,
    ),
    Tool(
        name="lookup_catalog",
        title="Look up products",
        description="Get the current prices and availability for up to 20 product or variant ids.",
        input_schema=tool_schemas.LOOKUP,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _lookup_catalog, body_name="catalog"),
        read_only=True,
    ),
    Tool(
        name="get_product",
        title="Get a product",
        description="Read a product's options, and find the variant with the `selected` ones. An"
        " option that is missing from the result's `selected` could not be met.",
        input_schema=tool_schemas.GET_PRODUCT,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _get_product, body_name="catalog"),
        read_only=True,
    ),
    Tool(
        name="create_cart",
        title="Create a cart",
        description="Collect items and get estimated totals. Nothing is reserved or charged. To"
        " buy them, call create_checkout with `cart_id`, or send the buyer to `continue_url`.",
        input_schema=tool_schemas.CREATE_CART,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _create_cart, body_name="cart"),
        idempotent=False,
    ),
    Tool(
        name="get_cart",
        title="Get a cart",
        description="Read a cart's items and totals. Its `messages` say whether it has been"
        " ordered.",
        input_schema=tool_schemas.GET_CART,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _get_cart),
        read_only=True,
    ),
    Tool(
        name="update_cart",
        title="Update a cart",
        description="Replace the cart's items, buyer and discounts. Send all of them: whatever you"
        " leave out is removed, unless checkout has begun. Without items, the cart is canceled.",
        input_schema=tool_schemas.UPDATE_CART,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _update_cart, body_name="cart"),
    ),
    Tool(
        name="cancel_cart",
        title="Cancel a cart",
        description="Discard an unpaid cart and its checkout. If `messages` has an error, it was"
        " not canceled.",
        input_schema=tool_schemas.CANCEL_CART,
        output_schema=tool_schemas.RESULT,
        run=partial(_run, _cancel_cart),
        destructive=True,
    ),
)

SERVER = Server(
    name="sarvex-ucp",
    title="Sarvex (UCP)",
    tools=TOOLS,
    instructions=lambda request: INSTRUCTIONS,
    authenticate=_check_api_key,
)

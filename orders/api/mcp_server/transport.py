"""MCP's Streamable HTTP transport without sessions or streams: one POST, one JSON response."""

from __future__ import annotations

from typing import Any

import orjson
from django.conf import settings
from django.http import HttpRequest, HttpResponse

from orders.api.bodies import read_body
from orders.api.mcp_server import jsonrpc, versions
from orders.api.mcp_server.argument_types import with_types
from orders.api.mcp_server.jsonrpc import Request, RpcError
from orders.api.mcp_server.servers import Server, Tool, ToolCall
from orders.api.public_url import public_url

MAX_BATCH_SIZE = 20
RESOURCE_NOT_FOUND = -32002
CAPABILITIES = {"tools": {"listChanged": False}}
CACHING = {"ttlMs": 60_000, "cacheScope": "private"}


def serve(
    request: HttpRequest, server: Server, subpath: str = "", merchant_id: str = ""
) -> HttpResponse:
    """Respond to a message or a batch. Every failure is a JSON-RPC error.

    The server's authentication reads the path's `merchant_id` from the request.
    """
    try:
        _check_request(request, subpath)
        body = read_body(request)
        if isinstance(body, list):
            return _serve_batch(request, server, body)
    except Exception as error:  # noqa: BLE001 (`response_for` logs it)
        return _error_response(error, request, None)
    return _serve_message(request, server, body)


def _check_request(request: HttpRequest, subpath: str) -> None:
    if subpath:
        path = request.path_info.removesuffix(subpath)
        raise RpcError(jsonrpc.INVALID_REQUEST, f"Send MCP messages to {path}.", status=404)
    origin = request.META.get("HTTP_ORIGIN")
    if origin is not None and origin.lower() != _own_origin(request):
        text = "Requests from a web page of another origin are not allowed."
        raise RpcError(jsonrpc.SERVER_ERROR, text, status=403)
    if request.method != "POST":
        text = "Send MCP messages with POST (Streamable HTTP). There are no streams or sessions."
        raise RpcError(jsonrpc.INVALID_REQUEST, text, status=405, headers={"Allow": "POST"})


def _own_origin(request: HttpRequest) -> str:
    return "/".join(public_url(request).lower().split("/")[:3])


def _serve_batch(request: HttpRequest, server: Server, messages: list[Any]) -> HttpResponse:
    if versions.header_version(request) not in versions.BATCH_VERSIONS:
        text = "This protocol version has no batches. Send one message per request."
        raise RpcError(jsonrpc.INVALID_REQUEST, text, status=400)
    if not 1 <= len(messages) <= MAX_BATCH_SIZE:
        text = f"A batch must have 1 to {MAX_BATCH_SIZE} messages."
        raise RpcError(jsonrpc.INVALID_REQUEST, text, status=400)
    server.authenticate(request)
    responses = [_serve_message(request, server, message) for message in messages]
    bodies = [orjson.Fragment(response.content) for response in responses if response.content]
    return _json_response(bodies) if bodies else HttpResponse(status=202)


def _serve_message(request: HttpRequest, server: Server, body: Any) -> HttpResponse:
    try:
        message = jsonrpc.read_request(body)
        if message is None or message.method != "tools/call":
            server.authenticate(request)
        if message is None:
            return HttpResponse(status=202)
        version = versions.version_of(request, message)
        if message.method != "tools/call":
            return _result_response(message, _describe(request, server, message, version), version)
        tool, call = _read_call(request, server, message)
        result = tool.run(call)
        response = _result_response(message, result.render(), version)
    except Exception as error:  # noqa: BLE001 (`response_for` logs it)
        return _error_response(error, request, jsonrpc.id_of(body))
    response.error_code = result.error_code  # type: ignore[attr-defined]
    return response


def _describe(
    request: HttpRequest, server: Server, message: Request, version: str
) -> dict[str, Any]:
    """Return the result of a method other than `tools/call`."""
    has_handshake = version in versions.HANDSHAKE_VERSIONS
    release = settings.SPECTACULAR_SETTINGS["VERSION"]
    server_info = {"name": server.name, "title": server.title, "version": release}
    capabilities, caching = CAPABILITIES | server.capabilities, {} if has_handshake else CACHING
    match message.method:
        case "initialize":
            return {
                "protocolVersion": version,
                "capabilities": capabilities,
                "serverInfo": server_info,
                "instructions": server.instructions(request),
            }
        case "server/discover" if not has_handshake:
            return {
                "supportedVersions": versions.VERSIONS,
                "capabilities": capabilities,
                "instructions": server.instructions(request),
                "_meta": {versions.SERVER_KEY: server_info},
                **CACHING,
            }
        case "tools/list":
            tools = {"tools": [tool.describe() for tool in server.listed(request, server.tools)]}
            return tools | caching
        case "resources/list" if server.resources:
            return {"resources": [resource.describe() for resource in server.resources], **caching}
        case "resources/templates/list" if server.resources:
            return {"resourceTemplates": [], **caching}
        case "resources/read" if server.resources:
            uri = str(message.params.get("uri"))
            for resource in server.resources:
                if resource.versions.fullmatch(uri):
                    content = {"uri": uri, "mimeType": resource.mime_type, **resource.read(request)}
                    return {"contents": [content], **caching}
            code = RESOURCE_NOT_FOUND if has_handshake else jsonrpc.INVALID_PARAMS
            raise RpcError(code, "Unknown resource. Use resources/list.")
        case "ping":
            return {}
    raise RpcError(
        jsonrpc.METHOD_NOT_FOUND,
        "Unknown method. Use tools/list and tools/call.",
        status=200 if has_handshake else 404,  # there, a 404 means that the session has ended
    )


def _read_call(request: HttpRequest, server: Server, message: Request) -> tuple[Tool, ToolCall]:
    name, arguments = message.params.get("name"), message.params.get("arguments")
    tool = next((tool for tool in server.tools if tool.name == name), None)
    if tool:
        properties = tool.input_schema.get("properties", {}) | tool.unlisted_arguments
        arguments = with_types(arguments, {"type": "object", "properties": properties})
    if tool is None or not isinstance(arguments, dict | None):
        server.authenticate(request)
        names = ", ".join(tool.name for tool in server.listed(request, server.tools))
        text = "`arguments` must be an object." if tool else f"Unknown tool. Use one of: {names}."
        raise RpcError(jsonrpc.INVALID_PARAMS, text)
    client, locale = versions.client_name(message), versions.client_locale(message)
    return tool, ToolCall(request=request, arguments=arguments or {}, client=client, locale=locale)


def _result_response(message: Request, result: dict[str, Any], version: str) -> HttpResponse:
    if version in versions.PER_REQUEST_VERSIONS:
        result = {"resultType": "complete", **result}
    return _json_response({"jsonrpc": "2.0", "id": message.id, "result": result})


def _error_response(
    exception: Exception, request: HttpRequest, request_id: str | int | None
) -> HttpResponse:
    error = jsonrpc.as_rpc_error(exception, request)
    body = {"jsonrpc": "2.0", "id": request_id, "error": error.error}
    return _json_response(body, status=error.status, headers=error.headers)


def _json_response(
    body: Any, *, status: int = 200, headers: dict[str, str] | None = None
) -> HttpResponse:
    headers = {"Content-Type": "application/json", "Cache-Control": "no-store", **(headers or {})}
    return HttpResponse(orjson.dumps(body), status=status, headers=headers)

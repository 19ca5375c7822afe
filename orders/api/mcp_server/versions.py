"""MCP's protocol versions, and how a request names its own.

Up to 2025-11-25 a client starts with `initialize`. From 2026-07-28 there is no handshake: each
request has its version in `params._meta`, and repeats its routing fields in headers.
"""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest

from orders.api.mcp_server.jsonrpc import INVALID_PARAMS, Request, RpcError

PER_REQUEST_VERSIONS = ("2026-07-28",)
HANDSHAKE_VERSIONS = ("2025-11-25", "2025-06-18", "2025-03-26", "2024-11-05")
VERSIONS = (*PER_REQUEST_VERSIONS, *HANDSHAKE_VERSIONS)
BATCH_VERSIONS = ("2025-03-26", "2024-11-05")
DEFAULT_VERSION = "2025-03-26"  # the last one without a version header

PREFIX = "io.modelcontextprotocol/"
VERSION_KEY = f"{PREFIX}protocolVersion"
CAPABILITIES_KEY = f"{PREFIX}clientCapabilities"
CLIENT_KEY = f"{PREFIX}clientInfo"
SERVER_KEY = f"{PREFIX}serverInfo"
# MCP has no field for the user's language. ChatGPT sends the first, and used to send the second.
LOCALE_KEYS = ("openai/locale", "webplus/i18n", "locale")

HEADER_MISMATCH = -32020
UNSUPPORTED_VERSION = -32022


def header_version(request: HttpRequest) -> str:
    version: str = request.META.get("HTTP_MCP_PROTOCOL_VERSION", DEFAULT_VERSION)
    return version


def version_of(request: HttpRequest, message: Request) -> str:
    """Return the version to respond in. Raises `RpcError`."""
    version, meta = header_version(request), _meta(message)
    if message.method == "initialize":
        requested = message.params.get("protocolVersion")
        return requested if requested in HANDSHAKE_VERSIONS else HANDSHAKE_VERSIONS[0]
    _check_header("MCP-Protocol-Version", version, meta.get(VERSION_KEY, version))
    if version not in VERSIONS:
        raise RpcError(
            UNSUPPORTED_VERSION,
            f"Unsupported protocol version. Use one of: {', '.join(VERSIONS)}.",
            status=400,
            data={"supported": VERSIONS, "requested": version},
        )
    if version in PER_REQUEST_VERSIONS:
        if missing := [key for key in (VERSION_KEY, CAPABILITIES_KEY) if key not in meta]:
            text = f"`params._meta` must contain {' and '.join(missing)}."
            raise RpcError(INVALID_PARAMS, text, status=400)
        _check_header("Mcp-Method", request.META.get("HTTP_MCP_METHOD"), message.method)
        name = message.params.get("name")
        # Other names are encoded in the header, and no tool has one.
        if message.method == "tools/call" and isinstance(name, str) and name.isascii():
            _check_header("Mcp-Name", request.META.get("HTTP_MCP_NAME"), name)
    return version


def client_name(message: Request) -> str:
    """Return the name that the client reports for itself, or "". It is not authenticated."""
    client = _meta(message).get(CLIENT_KEY)
    name = client.get("name") if isinstance(client, dict) else None
    return name[:100].strip() if isinstance(name, str) and name.isprintable() else ""


def client_locale(message: Request) -> str:
    hints = map(_meta(message).get, LOCALE_KEYS)
    return next((hint[:35] for hint in hints if hint and isinstance(hint, str)), "")


def _meta(message: Request) -> dict[str, Any]:
    meta = message.params.get("_meta")
    return meta if isinstance(meta, dict) else {}


def _check_header(name: str, value: str | None, expected: object) -> None:
    if value != expected:
        text = f"The {name} header is missing or does not match the request body."
        raise RpcError(HEADER_MISMATCH, text, status=400)

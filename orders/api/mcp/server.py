"""Sarvex's own MCP server, as each kind of caller sees it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from django.conf import settings
from django.http import HttpRequest

from orders.api.mcp import schemas, sign_ins
from orders.api.mcp.authentication import authenticate
from orders.api.mcp.callers import GUEST_TOOLS, is_offered, run_tool
from orders.api.mcp.cards.resource import CARDS, tool_meta
from orders.api.mcp.instructions import instructions_for
from orders.api.mcp.tools import TOOLS
from orders.api.mcp_server.servers import Server, Tool
from orders.api.protocols import guest_limits
from orders.api.protocols.shops import shop_of
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.base.actor_names import is_guest
from orders.core.access import Principal

SIGN_IN = Tool(
    name=sign_ins.sign_in.__name__,
    title="Sign in",
    description="Ask the buyer to sign in, for their earlier orders or a budget with which you can"
    " buy again. Buying works without it. For a budget, call it before they pay.",
    input_schema=schemas.SIGN_IN,
    output_schema={
        "type": "object",
        "properties": {
            "signed_in": {"type": "boolean"},
            "error": {"type": "object"},
            "next_step": {"type": "string"},
        },
    },
    run=partial(run_tool, sign_ins.sign_in, read_only=True),
    read_only=True,
)


def _admit(request: HttpRequest) -> None:
    guest_limits.count_request(request, authenticate(request))


def _instructions(request: HttpRequest) -> str:
    principal = authenticate(request)
    text = instructions_for(request, shop_of(principal.merchant_id), actor=principal.actor)
    if not is_guest(principal.actor):
        return text
    advice = (
        sign_ins.INVITATION if is_sign_in_enabled(principal.merchant_id) else sign_ins.NO_SIGN_IN
    )
    return f"{text}\n\n{sign_ins.AS_GUEST} {advice}"


def _listed(request: HttpRequest, tools: Sequence[Tool]) -> list[Tool]:
    principal = authenticate(request)
    return [
        replace(
            tool,
            security_schemes=_security_schemes(tool.name, principal),
            meta=tool_meta(tool.name),
        )
        for tool in tools
        if is_offered(tool.name, principal)
    ]


def _security_schemes(tool: str, principal: Principal) -> list[dict[str, Any]]:
    schemes: list[dict[str, Any]] = []
    if principal.api_key_id:
        return schemes
    if tool in GUEST_TOOLS and shop_of(principal.merchant_id).accepts_guests:
        schemes.append({"type": "noauth"})
    if is_sign_in_enabled(principal.merchant_id):
        schemes.append({"type": "oauth2", "scopes": [settings.OAUTH_SCOPE]})
    return schemes


SERVER = Server(
    name="sarvex",
    title="Sarvex",
    tools=(*TOOLS, SIGN_IN),
    instructions=_instructions,
    authenticate=_admit,
    listed=_listed,
    resources=(CARDS,),
    capabilities={"resources": {}, "extensions": {"io.modelcontextprotocol/ui": {}}},
)

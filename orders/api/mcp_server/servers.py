"""Types that define an MCP server and its tools."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

import orjson
from django.http import HttpRequest


@dataclass(frozen=True, slots=True, kw_only=True)
class ToolCall:
    """One call of a tool, before authentication. `client` is the client's name, if it sent one."""

    request: HttpRequest
    arguments: dict[str, Any]
    client: str = ""
    locale: str = ""  # the user's, if the client sent one


@dataclass(frozen=True, slots=True, kw_only=True)
class ToolResult:
    """`document` is a JSON object. `error_code` is counted in the metrics."""

    document: bytes
    is_error: bool = False
    error_code: str = ""
    meta: dict[str, Any] | None = None

    def render(self) -> dict[str, Any]:
        """Repeat the document as text, since many clients show a model only one of the two."""
        return {
            "content": [{"type": "text", "text": self.document.decode()}],
            "structuredContent": orjson.Fragment(self.document),
            "isError": self.is_error,
        } | ({"_meta": self.meta} if self.meta else {})


@dataclass(frozen=True, slots=True, kw_only=True)
class Tool:
    """`run` authenticates its own caller. An exception from it becomes a JSON-RPC error."""

    name: str
    title: str
    description: str
    input_schema: dict[str, Any]
    output_schema: dict[str, Any]
    run: Callable[[ToolCall], ToolResult]
    read_only: bool = False
    destructive: bool = False
    idempotent: bool = True
    security_schemes: Sequence[dict[str, Any]] = ()  # an extension that ChatGPT reads
    unlisted_arguments: dict[str, Any] = field(default_factory=dict)  # their schemas, by name
    meta: dict[str, Any] = field(default_factory=dict)

    def describe(self) -> dict[str, Any]:
        security = {"securitySchemes": self.security_schemes} if self.security_schemes else {}
        meta = security | self.meta
        return {
            **security,
            **({"_meta": meta} if meta else {}),
            "name": self.name,
            "title": self.title,
            "description": self.description,
            "inputSchema": self.input_schema,
            "outputSchema": self.output_schema,
            "annotations": {
                "title": self.title,
                "readOnlyHint": self.read_only,
                "destructiveHint": self.destructive,
                "idempotentHint": self.idempotent,
                "openWorldHint": not self.read_only,
            },
        }


@dataclass(frozen=True, slots=True, kw_only=True)
class Resource:
    """`versions` matches the URIs of other releases too, which clients keep in old chats."""

    uri: str
    versions: re.Pattern[str]
    name: str
    description: str
    mime_type: str
    read: Callable[[HttpRequest], dict[str, Any]]  # returns `text` and any `_meta`

    def describe(self) -> dict[str, Any]:
        return {
            "uri": self.uri,
            "name": self.name,
            "description": self.description,
            "mimeType": self.mime_type,
        }


@dataclass(frozen=True, slots=True, kw_only=True)
class Server:
    """`authenticate` guards every message except a tool's call, and raises to reject it.

    `listed` returns the tools as a caller sees them. A tool that it omits must refuse that caller.
    """

    name: str
    title: str
    tools: Sequence[Tool]
    resources: Sequence[Resource] = ()
    capabilities: dict[str, Any] = field(default_factory=dict)  # besides tools
    instructions: Callable[[HttpRequest], str]
    authenticate: Callable[[HttpRequest], object] = lambda request: None
    listed: Callable[[HttpRequest, Sequence[Tool]], Sequence[Tool]] = lambda request, tools: tools

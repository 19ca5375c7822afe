"""A small HTTP client for loopback, which uses no proxy and little CPU."""

from __future__ import annotations

import json
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException
from typing import Any

from tests.failover.rig import HOST


@dataclass(frozen=True)
class Response:
    status: int  # 0 if none arrived
    body: bytes = b""

    def json(self) -> Any:
        return json.loads(self.body)

    def tool_result(self) -> dict[str, Any]:
        """Return an MCP tool's result, or an empty one for any other response."""
        result = self.json().get("result", {}) if self.status == 200 else {}
        return result.get("structuredContent", {})


def request(
    port: int,
    path: str,
    body: object = None,
    *,
    headers: dict[str, str] | None = None,
    timeout: float = 2.0,
) -> Response:
    """GET the path, or POST to it if there is a body."""
    method, content = ("GET", None) if body is None else ("POST", json.dumps(body))
    try:
        with closing(HTTPConnection(HOST, port, timeout=timeout)) as connection:
            # Behind a load balancer, every node gets the same `Host` and builds the same links.
            headers = {"Host": HOST, "Content-Type": "application/json", **(headers or {})}
            connection.request(method, path, content, headers)
            response = connection.getresponse()
            return Response(response.status, response.read())
    except OSError, HTTPException:
        return Response(0)

"""Send the table's requests through Django's test client, and reject any unexpected response."""

from __future__ import annotations

import re
import tracemalloc
from collections.abc import Callable
from functools import partial
from html import unescape
from typing import Any
from urllib.parse import urljoin, urlsplit
from uuid import uuid4

from django.contrib import messages
from django.test import Client

from sarvex.dev.demos.assistant import MCP_VERSION, tool_call
from sarvex.dev.errors import DevError

PROFILE_URL = "https://agent.example/profile.json"  # its document is stored, and never fetched
HEADERS = {"Host": "localhost", "UCP-Agent": f'profile="{PROFILE_URL}"', **MCP_VERSION}
HEADERS["API-Version"] = "2026-04-17"  # of ACP
INPUT = re.compile(r'<input type="(?:hidden|text|number)" name="([^"]+)"(?: value="([^"]*)")?')
EMPTY = re.compile(rb'class="(card )?empty"|"(data|products|orders)":\[\]')
MAX_TRACED_LINES = 5_000  # of a download: tracing makes it several times slower


class Caller:
    """A browser, or an API client with a bearer token. Each method raises `DevError`."""

    def __init__(self, token: str = "") -> None:
        authorization = {"Authorization": f"Bearer {token}"} if token else {}
        self.client = Client(headers=HEADERS | authorization)

    def get(self, path: str, *, note: str = "") -> Any:
        response: Any = _checked(self.client.get(path))
        while location := response.get("Location"):  # `follow` fails on the buyer's redirects
            response = _checked(self.client.get(urljoin(response.request["PATH_INFO"], location)))
        reached = response.request["PATH_INFO"]
        if reached != urlsplit(path).path and "redirects" not in note:
            raise DevError(f"redirected to {reached}")
        content = b"" if response.streaming else response.content
        if "intent=" in response.request["QUERY_STRING"] and b'name="intent"' not in content:
            raise DevError("the form is not offered")
        if EMPTY.search(content) and "empty" not in note:
            raise DevError("it has no rows")
        return response

    def post(self, path: str, body: Any) -> Any:
        key = {"Idempotency-Key": uuid4().hex}
        return _checked(self.client.post(path, body, "application/json", headers=key))

    def call(self, path: str, tool: str, arguments: dict[str, Any]) -> Any:
        """Call an MCP tool. Its errors come with a 200."""
        response = self.post(path, tool_call(tool, **arguments))
        result = response.json().get("result", {"isError": True})
        ucp_status = result.get("structuredContent", {}).get("ucp", {}).get("status")
        if result["isError"] or ucp_status == "error" or EMPTY.search(response.content):
            raise DevError(response.text[:600])
        return response

    def fill_in(self, path: str, values: dict[str, Any]) -> Callable[[], Any]:
        """Open a form, and return the function that submits it with these values."""
        page = self.get(path)
        fields = {name: unescape(value) for name, value in INPUT.findall(page.text)}
        return partial(self.submit, page.wsgi_request.get_full_path(), fields | values)

    def submit(self, path: str, fields: dict[str, Any]) -> Any:
        """Post a form, which must return a file or redirect without a warning."""
        response = _checked(self.client.post(path, fields))
        notices = messages.get_messages(response.wsgi_request)
        warnings = [str(notice) for notice in notices if notice.level >= messages.WARNING]
        is_done = response.streaming or "Location" in response or "Content-Disposition" in response
        if warnings or not is_done or "next=" in response.get("Location", ""):  # a sign-in page
            raise DevError(f"the form was not accepted: {warnings}")
        return response


def _checked(response: Any) -> Any:
    if response.status_code >= 400:
        detail = response.text if "json" in response["Content-Type"] else response.reason_phrase
        raise DevError(f"{response.status_code} {detail}")
    if response.streaming and _count_lines(response) < 2:
        raise DevError("the file has no rows")
    return response


def _count_lines(response: Any) -> int:
    """Read a streamed response without keeping it in memory."""
    lines = 0
    for chunk in response.streaming_content:
        lines += chunk.count(b"\n")
        if lines > MAX_TRACED_LINES and tracemalloc.is_tracing():
            response.close()
            break
    return lines

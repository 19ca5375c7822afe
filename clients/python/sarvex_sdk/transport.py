"""Run a flow's requests and pauses with httpx, in blocking or async code."""

from __future__ import annotations

import asyncio
import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any
from uuid import uuid4

import httpx

from sarvex_sdk.connections import Connections
from sarvex_sdk.errors import UnfinishedError
from sarvex_sdk.retries import Call, Flow, Request


@dataclass(kw_only=True)
class Transport:
    """The server, the API key and the connections."""

    base_url: str
    api_key: str = field(repr=False)
    deadline: float
    connections: Connections[httpx.Client]
    async_connections: Connections[httpx.AsyncClient]

    def arguments(self, request: Request) -> dict[str, Any]:
        return {
            "method": request.method,
            "url": self.base_url + request.path,
            "params": request.params,
            "content": request.content,
            "headers": {**request.headers, "Authorization": f"Bearer {self.api_key}"},
            "timeout": request.timeout,
            "follow_redirects": False,
        }


@dataclass(frozen=True)
class Job[T]:
    """A call that can run again from its start, because its idempotency keys stay the same."""

    transport: Transport
    start: Callable[[Call], Flow[T]]
    not_before: float | None = None  # on the monotonic clock; set once the call has run
    shown_url: str = ""
    id: str = field(default_factory=lambda: uuid4().hex)

    def run(self, deadline: float | None = None) -> T:
        flow, client = self._flow(deadline), self.transport.connections.client()
        reply: httpx.Response | httpx.RequestError | None = None
        while True:
            try:
                step = flow.send(reply)
            except StopIteration as end:
                return end.value
            try:
                if isinstance(step, Request):
                    reply = client.request(**self.transport.arguments(step))
                else:
                    time.sleep(step)
            except httpx.RequestError as error:
                reply = error

    async def run_async(self, deadline: float | None = None) -> T:
        client = self.transport.async_connections.client(asyncio.get_running_loop())
        flow = self._flow(deadline)
        reply: httpx.Response | httpx.RequestError | None = None
        while True:
            try:
                step = flow.send(reply)
            except StopIteration as end:
                return end.value
            try:
                if isinstance(step, Request):
                    reply = await client.request(**self.transport.arguments(step))
                else:
                    await asyncio.sleep(step)
            except httpx.RequestError as error:
                reply = error
            except ssl.SSLError as error:  # httpx converts it only in blocking code
                reply = httpx.ReadError(str(error))

    def _flow(self, deadline: float | None) -> Flow[T]:
        now, seconds = time.monotonic(), self.transport.deadline if deadline is None else deadline
        is_resumed = self.not_before is not None
        call = Call(
            id=self.id, ends_at=now + seconds, shown_url=self.shown_url, is_in_doubt=is_resumed
        )
        if self.not_before is not None:
            yield max(0, min(self.not_before - now, seconds))
        try:
            return (yield from self.start(call))
        except UnfinishedError as error:
            not_before = time.monotonic() + error.retry_after
            error.job = replace(self, not_before=not_before, shown_url=getattr(error, "url", ""))
            raise

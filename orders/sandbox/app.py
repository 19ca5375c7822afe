"""The sandbox's HTTP server. A single event loop lets it drop, hang or delay any request.

It uses aiohttp's low-level server, without a router or middleware, because its CPU time competes
with the code under benchmark.
"""

from __future__ import annotations

import asyncio
import gc
import signal
from pathlib import Path

from aiohttp import web

from . import control
from .journal import Journal
from .messages import JSON
from .pipeline import Dropped
from .provider import DEFAULT_HANDLER
from .webhooks import Endpoint
from .world import World

# High GC thresholds: records have no reference cycles, and a full collection takes 0.1 seconds.
GC_THRESHOLDS = (100_000, 20, 100)
OK = b'{"status":"ok"}'


class Sandbox:
    """Serves the simulators, the control path and a health check."""

    def __init__(self, world: World) -> None:
        self.world = world

    async def serve(self, request: web.BaseRequest) -> web.StreamResponse:
        """Respond to a request, or drop its connection if a fault requires that."""
        path = request.path
        if path.startswith("/_sandbox/"):
            return await control.serve(self.world, request)
        if path == "/healthz":
            return web.Response(body=OK, content_type=JSON)
        providers = self.world.providers
        provider = providers.get(path[1:].partition("/")[0]) or providers[DEFAULT_HANDLER]
        try:
            return await provider.serve(request)
        except Dropped:
            if request.transport is not None:
                request.transport.abort()
            return web.Response()


async def run(
    *,
    host: str,
    port: int,
    state: Path | None = None,
    endpoint: Endpoint | None = None,
    demo_key: str | None = None,
) -> None:
    """Serve until SIGTERM or SIGINT. `demo_key` is the demo merchant's Stripe key.

    Raises: JournalInUse, JournalUnreadable; OSError when the port is taken.
    """
    address = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host)  # noqa: S104
    origin = f"http://[{address}]:{port}" if ":" in address else f"http://{address}:{port}"
    world = World(Journal(state), origin, demo_key)
    world.start()
    gc.freeze()
    gc.set_threshold(*GC_THRESHOLDS)
    if endpoint is not None and all(
        other.url != endpoint.url for other in world.webhooks.endpoints
    ):
        world.webhooks.endpoints.append(endpoint)
    for other in world.webhooks.endpoints:
        # The demo merchant must not get the events of other merchants' accounts.
        if demo_key and endpoint is not None and other.url == endpoint.url:
            other.account = demo_key
    server = web.Server(Sandbox(world).serve, access_log=None)
    loop = asyncio.get_running_loop()
    listener = await loop.create_server(server, host, port, backlog=1024)
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop.set)
    await stop.wait()
    listener.close()
    await server.shutdown(0.1)
    await world.webhooks.close()
    world.journal.close()

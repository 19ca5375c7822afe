"""A webhook endpoint for tests."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Condition, Thread
from typing import Any

import stripe

from tests.support.runner.timeouts import TEST_TIMEOUT

SECRET = "whsec_test_0123456789"


class Receiver:
    """Records webhooks, verifies them with Stripe's SDK, and sends the configured responses."""

    def __init__(self) -> None:
        self.received: list[tuple[bytes, str]] = []
        self.statuses: list[int] = []  # statuses of the next responses; then 200
        self.body = b""
        self.headers: dict[str, str] = {}
        self.before_response: Callable[[], Any] = lambda: None
        self.arrived = Condition()
        self.url = ""

    def record(self, body: bytes, signature: str) -> int:
        with self.arrived:
            self.received.append((body, signature))
            self.arrived.notify_all()
            return self.statuses.pop(0) if self.statuses else 200

    def wait_for(self, count: int) -> None:
        with self.arrived:
            assert self.arrived.wait_for(lambda: len(self.received) >= count, 60), self.types()

    def events(self) -> list[Any]:
        """Return the verified events in arrival order."""
        construct: Any = stripe.Webhook.construct_event
        return [construct(body, signature, SECRET) for body, signature in self.received]

    def types(self) -> list[str]:
        return [event.type for event in self.events()]


@contextmanager
def receiver() -> Iterator[Receiver]:
    """Run a receiver on a free port."""
    endpoint = Receiver()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            status = endpoint.record(body, self.headers["Stripe-Signature"])
            endpoint.before_response()
            self.send_response(status)
            for name, value in endpoint.headers.items():
                self.send_header(name, value)
            self.send_header("Content-Length", str(len(endpoint.body)))
            self.send_header("Connection", "close")
            self.end_headers()
            with suppress(ConnectionError):  # the sender has timed out
                self.wfile.write(endpoint.body)

        def log_message(self, *_: Any) -> None:
            return

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    endpoint.url = f"http://127.0.0.1:{server.server_address[1]}/hooks"
    thread = Thread(target=server.serve_forever, args=(0.01,), daemon=True)
    thread.start()
    try:
        yield endpoint
    finally:
        server.shutdown()
        server.server_close()
        thread.join(TEST_TIMEOUT)

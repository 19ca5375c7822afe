"""Request deadlines and idle provider connections, on real sockets."""

from __future__ import annotations

import select
import socket
import struct
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from datetime import timedelta
from threading import Thread
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest
import stripe as sdk
import urllib3
from django.conf import settings

from orders.handlers import connections
from orders.handlers.connections import deadline_pools, response_deadline
from orders.sandbox.client import SandboxControl
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

DEADLINE = 2.0  # seconds; enough for a busy machine to connect and send
# Larger than the smallest receive buffer, and smaller than the send buffer.
BODY = b"x" * 12_000


def send(method: str, url: str, body: bytes | None = None) -> None:
    """Send a request through a new connection pool, with a short deadline."""
    pools = deadline_pools(url, ca_bundle=sdk.ca_bundle_path)
    with response_deadline(DEADLINE):
        pools.request(method, url, body=body, timeout=60, retries=False)


class TestTimeout:
    @pytest.mark.extended
    @pytest.mark.parametrize("by_proxy", [False, True])
    def test_discards_undelivered_request_data(
        self, by_proxy: bool, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        with socket.socket() as listener:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
            listener.bind(("127.0.0.1", 0))
            listener.listen()
            url = f"http://127.0.0.1:{listener.getsockname()[1]}/"
            if by_proxy:
                monkeypatch.setenv("http_proxy", url)
                url = "http://provider.example/"
            with pytest.raises(urllib3.exceptions.ReadTimeoutError):
                send("POST", url, body=BODY)
            received = b""
            with closing(listener.accept()[0]) as connection, suppress(ConnectionResetError):
                connection.settimeout(60)
                while chunk := connection.recv(65536):
                    received += chunk

        assert BODY not in received


class SlowServer:
    """Serves one request: sends the prefix at once, and the rest byte by byte."""

    SLOW_BYTES = 500  # for ten seconds

    def __init__(self, prefix: bytes) -> None:
        self.sent_everything = False
        self._prefix = prefix
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        self._thread = Thread(target=self._respond, daemon=True)
        self._thread.start()

    def end(self) -> None:
        """Wait until the client has disconnected or the whole response is sent."""
        self._thread.join(TEST_TIMEOUT)
        self._listener.close()

    def _respond(self) -> None:
        client, _ = self._listener.accept()
        with client, suppress(OSError):
            client.recv(65536)
            client.sendall(self._prefix)
            for _ in range(self.SLOW_BYTES):
                time.sleep(0.02)
                client.sendall(b"1")
            self.sent_everything = True


@pytest.mark.extended
class TestSlowResponse:
    @pytest.mark.parametrize(
        "prefix",
        [
            b"HTTP/1.1 200 OK\r\nRequest-Id: ",
            b"HTTP/1.1 200 OK\r\nContent-Length: 500\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nfff\r\n",
        ],
        ids=["headers", "body", "chunks"],
    )
    def test_times_out_at_the_overall_deadline(self, prefix: bytes) -> None:
        server = SlowServer(prefix)

        with pytest.raises(urllib3.exceptions.HTTPError):
            send("GET", server.url)

        server.end()
        assert not server.sent_everything

    def test_from_a_proxy_also_times_out(self, monkeypatch: pytest.MonkeyPatch) -> None:
        server = SlowServer(b"HTTP/1.1 200 ")
        monkeypatch.setenv("https_proxy", server.url)

        with pytest.raises(urllib3.exceptions.HTTPError):
            send("GET", "https://provider.example")

        server.end()
        assert not server.sent_everything

    def test_leaves_the_outcome_unknown(
        self,
        acme: Shop,
        stripe: SandboxControl,
        gateway: Gateway,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        monkeypatch.setattr(settings, "STRIPE_API_BASE", gateway.url)
        gateway.is_slow = True
        with monkeypatch.context() as patch:
            patch.setattr(settings, "SARVEX_PROVIDER_TIMEOUT", timedelta(seconds=1))
            timed_out = acme.complete(checkout, key)
        gateway.is_slow = False
        acme.let_time_pass(300)
        settled = acme.complete(checkout, key)

        assert (timed_out.status, settled.status) == (202, 200)
        assert stripe.summary(acme.account).charges == 1


class Gateway:
    """A TCP proxy that can expire its connections, and resets them on their next use.

    Cloud gateways expire connections that are idle for minutes. Here, `expire_connections` does.
    While `is_slow` is set, responses are forwarded byte by byte.
    """

    is_slow = False

    def __init__(self, url: str) -> None:
        upstream = urlsplit(url)
        self._upstream = (str(upstream.hostname), int(upstream.port or 80))
        self._generation = 0
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        Thread(target=self._accept, daemon=True).start()

    def expire_connections(self) -> None:
        self._generation += 1

    def close(self) -> None:
        self._listener.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                Thread(target=self._forward, args=(client,), daemon=True).start()

    def _forward(self, client: socket.socket) -> None:
        with client, socket.create_connection(self._upstream) as upstream, suppress(OSError):
            generation = self._generation
            while True:
                ready, _, _ = select.select([client, upstream], [], [])
                if client in ready and self._generation != generation:
                    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    return
                for source, target in ((client, upstream), (upstream, client)):
                    if source in ready:
                        chunk = source.recv(65536)
                        if not chunk:
                            return
                        for part in (
                            _slow_bytes(chunk) if self.is_slow and source is upstream else [chunk]
                        ):
                            target.sendall(part)


def _slow_bytes(content: bytes) -> Iterator[bytes]:
    for byte in content:
        time.sleep(0.02)
        yield bytes([byte])


@pytest.fixture
def gateway(stripe: SandboxControl) -> Iterator[Gateway]:
    """Return a gateway in front of the provider."""
    proxy = Gateway(stripe.base_url)
    yield proxy
    proxy.close()


class TestIdleConnection:
    def test_is_not_reused_for_a_purchase(
        self,
        acme: Shop,
        stripe: SandboxControl,
        gateway: Gateway,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        monkeypatch.setattr(settings, "STRIPE_API_BASE", gateway.url)
        clock = SimpleNamespace(monotonic=time.monotonic)
        monkeypatch.setattr(connections, "time", clock)

        statuses = []
        for purchase in range(1, 4):
            statuses.append(acme.complete(acme.checkout(), new_key()).status)
            gateway.expire_connections()
            idle_seconds = purchase * (connections.MAX_IDLE_TIME + 1)
            clock.monotonic = lambda idle_seconds=idle_seconds: time.monotonic() + idle_seconds

        assert statuses == [200, 200, 200]
        assert stripe.summary(acme.account).charges == 3

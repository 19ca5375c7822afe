"""Connections through which nothing arrives too late, on real sockets."""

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
from orders.handlers.connections import answer_within, punctual_pools
from orders.sandbox.client import SandboxControl
from tests.patience import PATIENCE
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow

GIVEN_UP_AFTER = 2.0  # seconds; enough for a busy machine to connect and send
# More than the smallest buffer of a receiver takes, and less than a sender's has room for.
BODY = b"x" * 12_000


def send(method: str, url: str, body: bytes | None = None) -> None:
    """Send a request through connections of its own, and give it up soon."""
    pools = punctual_pools(url, ca_bundle=sdk.ca_bundle_path)
    with answer_within(GIVEN_UP_AFTER):
        pools.request(method, url, body=body, timeout=60, retries=False)


class TestGivingUp:
    @pytest.mark.parametrize("by_proxy", [False, True])
    def test_takes_back_what_was_not_delivered_yet(
        self, by_proxy: bool, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        with socket.socket() as listening:
            listening.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
            listening.bind(("127.0.0.1", 0))
            listening.listen()
            url = f"http://127.0.0.1:{listening.getsockname()[1]}/"
            if by_proxy:
                monkeypatch.setenv("http_proxy", url)
                url = "http://provider.example/"
            with pytest.raises(urllib3.exceptions.ReadTimeoutError):
                send("POST", url, body=BODY)
            arrived = b""
            with closing(listening.accept()[0]) as late, suppress(ConnectionResetError):
                late.settimeout(60)
                while got := late.recv(65536):
                    arrived += got

        assert BODY not in arrived


class DrippingServer:
    """Answers one request: with the beginning at once, and with the rest byte by byte."""

    DRIPS = 500  # for ten seconds

    def __init__(self, beginning: bytes) -> None:
        self.was_heard_out = False
        self._beginning = beginning
        self._listening = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listening.getsockname()[1]}"
        self._thread = Thread(target=self._answer, daemon=True)
        self._thread.start()

    def end(self) -> None:
        """Return when the client has left, or has heard everything."""
        self._thread.join(PATIENCE)
        self._listening.close()

    def _answer(self) -> None:
        here, _ = self._listening.accept()
        with here, suppress(OSError):
            here.recv(65536)
            here.sendall(self._beginning)
            for _ in range(self.DRIPS):
                time.sleep(0.02)
                here.sendall(b"1")
            self.was_heard_out = True


class TestDrippingResponse:
    @pytest.mark.parametrize(
        "beginning",
        [
            b"HTTP/1.1 200 OK\r\nRequest-Id: ",
            b"HTTP/1.1 200 OK\r\nContent-Length: 500\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nfff\r\n",
        ],
        ids=["headers", "body", "chunks"],
    )
    def test_is_given_up_as_a_whole(self, beginning: bytes) -> None:
        server = DrippingServer(beginning)

        with pytest.raises(urllib3.exceptions.HTTPError):
            send("GET", server.url)

        server.end()
        assert not server.was_heard_out

    def test_of_a_proxy_is_given_up_too(self, monkeypatch: pytest.MonkeyPatch) -> None:
        server = DrippingServer(b"HTTP/1.1 200 ")
        monkeypatch.setenv("https_proxy", server.url)

        with pytest.raises(urllib3.exceptions.HTTPError):
            send("GET", "https://provider.example")

        server.end()
        assert not server.was_heard_out

    def test_leaves_the_outcome_unknown(
        self,
        acme: Shop,
        stripe: SandboxControl,
        gateway: ForgetfulGateway,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        monkeypatch.setattr(settings, "STRIPE_API_BASE", gateway.url)
        gateway.drips = True
        with monkeypatch.context() as patch:
            patch.setattr(settings, "SARVEX_PROVIDER_TIMEOUT", timedelta(seconds=1))
            cut_off = acme.complete(checkout, key)
        gateway.drips = False
        acme.let_time_pass(300)
        settled = acme.complete(checkout, key)

        assert (cut_off.status, settled.status) == (202, 200)
        assert stripe.summary(acme.account).charges == 1


class ForgetfulGateway:
    """Passes connections on until it forgets them: what comes later is thrown away.

    Gateways of the large clouds forget what was idle for minutes, this one does it when told to.
    While it `drips`, it passes responses on byte by byte.
    """

    drips = False

    def __init__(self, url: str) -> None:
        there = urlsplit(url)
        self._there = (str(there.hostname), int(there.port or 80))
        self._times_forgotten = 0
        self._listening = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listening.getsockname()[1]}"
        Thread(target=self._accept, daemon=True).start()

    def forget(self) -> None:
        """Forget every connection that there is."""
        self._times_forgotten += 1

    def close(self) -> None:
        """Take no more connections."""
        self._listening.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                here, _ = self._listening.accept()
                Thread(target=self._pass_on, args=(here,), daemon=True).start()

    def _pass_on(self, here: socket.socket) -> None:
        with here, socket.create_connection(self._there) as there, suppress(OSError):
            times_forgotten = self._times_forgotten
            while True:
                ready, _, _ = select.select([here, there], [], [])
                if here in ready and self._times_forgotten != times_forgotten:
                    here.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    return
                for one, other in ((here, there), (there, here)):
                    if one in ready:
                        got = one.recv(65536)
                        if not got:
                            return
                        for part in _drops(got) if self.drips and one is there else [got]:
                            other.sendall(part)


def _drops(content: bytes) -> Iterator[bytes]:
    for byte in content:
        time.sleep(0.02)
        yield bytes([byte])


@pytest.fixture
def gateway(stripe: SandboxControl) -> Iterator[ForgetfulGateway]:
    """Return a gateway in front of the provider."""
    made = ForgetfulGateway(stripe.base_url)
    yield made
    made.close()


class TestRestedConnection:
    def test_is_not_trusted_with_a_purchase(
        self,
        acme: Shop,
        stripe: SandboxControl,
        gateway: ForgetfulGateway,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        monkeypatch.setattr(settings, "STRIPE_API_BASE", gateway.url)
        clock = SimpleNamespace(monotonic=time.monotonic)
        monkeypatch.setattr(connections, "time", clock)

        statuses = []
        for purchase in range(1, 4):
            statuses.append(acme.complete(acme.checkout(), new_key()).status)
            gateway.forget()
            rested = purchase * (connections.FRESH + 1)
            clock.monotonic = lambda rested=rested: time.monotonic() + rested

        assert statuses == [200, 200, 200]
        assert stripe.summary(acme.account).charges == 3

"""Every caller of a shared client gets its own response, and a wrong address fails at once."""

from __future__ import annotations

import asyncio
import pickle
import socket
import ssl
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest

from sarvex.dev.servers import CHECKOUT
from sarvex_sdk import ConfigurationError, OutcomeUnknownError, SarvexClient
from tests.clients.echo_server import echo_server
from tests.orders.webhooks.receivers import certificate_for

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).with_name("forking_program.py")


@pytest.fixture
def certificate(tmp_path):
    return certificate_for("localhost", tmp_path)


def connect(url, **options):
    return SarvexClient("svx_merchant_1", base_url=url, merchant="m", deadline=0, **options)


def retrieve(client):
    with client:
        return client.orders.retrieve("o1")


def retrieve_async(client):
    async def main():
        async with client:
            return await client.orders.retrieve_async("o1")

    return asyncio.run(main())


class TestASharedClient:
    @pytest.mark.parametrize(
        ("scenario", "kind", "scheme"),
        [
            pytest.param("fork", "default", "http", marks=pytest.mark.fast),
            ("fork", "function", "https"),
            ("fork", "instance", "https"),
            ("fork_before_the_first_call", "function", "http"),
            ("fork_before_the_first_call", "instance", "http"),
            ("fork_during_a_call", "default", "https"),
            ("fork_during_a_call", "instance", "http"),
            ("pools", "default", "https"),
            ("pools", "function", "http"),
            ("fork_with_an_event_loop", "default", "http"),
            ("fork_with_an_event_loop", "function", "https"),
            ("fork_with_an_event_loop", "instance", "http"),
            ("interrupt", "default", "https"),
        ],
    )
    def test_gives_each_caller_its_own_response(self, scenario, kind, scheme, certificate):
        env = {"PYTHONPATH": str(CHECKOUT / "clients/python"), "SSL_CERT_FILE": str(certificate)}
        with echo_server(certificate if scheme == "https" else None) as url:
            command = [sys.executable, PROGRAM, scenario, kind, url]
            result = subprocess.run(command, env=env, capture_output=True, text=True, check=False)

        assert result.returncode == 0, result.stderr

    def test_is_pickled_without_its_connections(self):
        with echo_server() as url, connect(url) as client:
            first = client.orders.retrieve("o1")
            copy = pickle.loads(pickle.dumps(client))  # noqa: S301

            assert retrieve(copy).port != first.port

    def test_closes_the_connections_of_each_event_loop(self):
        opened = []

        def open_client():
            opened.append(httpx.AsyncClient())
            return opened[-1]

        async def use(client, *order_ids):
            for order_id in order_ids:
                assert (await client.orders.retrieve_async(order_id)).order_id == order_id
            await client.close_async()

        with echo_server() as url, ThreadPoolExecutor() as threads:
            client = connect(url, async_http_client=open_client)
            first = threads.submit(asyncio.run, use(client, "held", "o1"))
            asyncio.run(use(client, "arrived", "release", "o2"))
            first.result()

        assert [http.is_closed for http in opened] == [True, True]

    def test_does_not_take_the_response_to_a_cancelled_call(self):
        async def main(client):
            async with client:
                held = asyncio.create_task(client.orders.retrieve_async("held"))
                await client.orders.retrieve_async("arrived")
                held.cancel()
                await asyncio.wait([held])
                return await asyncio.gather(*map(client.orders.retrieve_async, ("release", "o1")))

        with echo_server() as url:
            orders = asyncio.run(main(connect(url)))

        assert [order.order_id for order in orders] == ["release", "o1"]


@pytest.mark.parametrize("call", [retrieve, retrieve_async])
class TestAFailedConnection:
    def test_is_final_for_an_untrusted_certificate(self, call, certificate):
        with echo_server(certificate) as url, pytest.raises(ConfigurationError, match="signed"):
            call(connect(url))

    def test_is_final_for_the_certificate_of_another_host(self, call, tmp_path, monkeypatch):
        certificate = certificate_for("other.example", tmp_path)
        monkeypatch.setenv("SSL_CERT_FILE", str(certificate))

        with echo_server(certificate) as url, pytest.raises(ConfigurationError, match="mismatch"):
            call(connect(url))

    def test_is_final_without_a_required_client_certificate(self, call, certificate, monkeypatch):
        monkeypatch.setenv("SSL_CERT_FILE", str(certificate))

        with (
            echo_server(certificate, verify_mode=ssl.CERT_REQUIRED) as url,
            pytest.raises(ConfigurationError, match="certificate required"),
        ):
            call(connect(url))

    def test_is_final_for_a_port_without_tls(self, call):
        def reply(server):
            with server.accept()[0] as connection:
                connection.recv(65536)
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")

        with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as threads:
            threads.submit(reply, server)
            with pytest.raises(ConfigurationError, match="SSL"):
                call(connect(f"https://127.0.0.1:{server.getsockname()[1]}"))

    def test_is_not_final_for_a_server_that_stops_in_the_handshake(self, call):
        def disconnect(server):
            with server.accept()[0] as connection:
                connection.recv(65536)

        with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as threads:
            threads.submit(disconnect, server)
            with pytest.raises(OutcomeUnknownError):
                call(connect(f"https://127.0.0.1:{server.getsockname()[1]}"))

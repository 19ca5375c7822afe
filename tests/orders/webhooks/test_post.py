"""Posting a webhook over real sockets: timeouts, redirects, proxies and TLS."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from threading import Thread
from typing import Any

import pytest
from django.utils import timezone

from orders.outbound import guarded_http
from orders.webhooks import post as posting
from orders.webhooks.post import post, retry_after
from tests.orders.webhooks.receivers import certificate_for, receiver

pytestmark = pytest.mark.slow

SHORT = 0.4  # seconds


@pytest.fixture
def short_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(posting, "TIMEOUT", SHORT)


class TestAnEndpoint:
    def test_gets_the_body_unchanged(self) -> None:
        with receiver(status=200, body=b"thanks") as shop:
            outcome = post(shop.url, '{"name":"é"}'.encode(), {"webhook-id": "evt_1"})

        assert (outcome.status, outcome.body, outcome.error) == (200, "thanks", "")
        assert outcome.is_delivered
        [received] = shop.received
        assert received.body == '{"name":"é"}'.encode()
        assert received.path == "/webhooks?shop=1"
        assert received.headers["webhook-id"] == "evt_1"
        assert shop.url.startswith(f"http://{received.headers['host']}/")

    @pytest.mark.parametrize("interim", ["100 Continue", "102 Processing", "103 Early Hints"])
    def test_is_judged_by_its_final_response(self, interim):
        with receiver(interim=f"HTTP/1.1 {interim}\r\nLink: </a>\r\n\r\n".encode()) as shop:
            assert post(shop.url, b"{}", {}).status == 204

    @pytest.mark.parametrize(
        ("headers", "seconds"),
        [
            ({"Retry-After": "120"}, 120),
            ({"Retry-After": "Sun, 06 Nov 1994 08:51:37 GMT"}, 120),
            ({"Retry-After": "Sunday, 06-Nov-94 08:51:37 GMT"}, 120),
            ({"Retry-After": "Sun Nov  6 08:51:37 1994"}, 120),
            ({"Retry-After": "Sun, 06 Nov 1994 08:51:37 GMT", "Date": ""}, 0),
            ({"Retry-After": "9" * 5000}, 86_400),
            ({"Retry-After": "-5"}, 0),
            ({"Retry-After": "soon"}, 0),
            ({}, 0),
        ],
    )
    def test_can_ask_for_a_delay(self, headers, seconds):
        headers = {"Date": "Sun, 06 Nov 1994 08:49:37 GMT", **headers}

        assert retry_after(headers, now=timezone.now()).total_seconds() == seconds

    def test_that_hangs_times_out(self, short_timeout: None) -> None:
        with receiver(hangs=True) as shop:
            outcome = post(shop.url, b"{}", {})

        assert outcome.status is None
        assert outcome.error == "No complete response within 0.4 s."
        assert SHORT * 900 <= outcome.duration_ms < 10_000

    @pytest.mark.parametrize("headers", [{}, {"Content-Length": "900"}])
    def test_that_responds_slowly_hits_the_overall_timeout(
        self, short_timeout: None, headers: dict[str, str]
    ) -> None:
        with receiver(status=200, drips=True, headers=headers) as shop:
            outcome = post(shop.url, b"{}", {})

        assert outcome.status is None
        assert outcome.duration_ms < 10_000

    def test_with_a_huge_body_is_read_only_in_part(self) -> None:
        with receiver(status=500, body=b"x" * 5_000_000) as shop:
            outcome = post(shop.url, b"{}", {})

        assert (outcome.status, outcome.body) == (500, "x" * posting.MAX_LOGGED_BYTES)
        assert not outcome.is_delivered

    @pytest.mark.parametrize(
        "response",
        [
            b"HTTP/1.1 100 Continue\r\n\r\n" * 10_000 + b"HTTP/1.1 200 OK\r\n\r\n",
            b"HTTP/1.1 200 OK\r\n" + (b"x: " + b"x" * 9000 + b"\r\n") * 90 + b"\r\n",
        ],
        ids=["interim responses", "headers"],
    )
    def test_with_endless_headers_is_disconnected(self, response: bytes) -> None:
        """Endless headers would use up the CPU or memory that all endpoints share."""
        with socket.create_server(("127.0.0.1", 0)) as listening:

            def respond() -> None:
                with listening.accept()[0] as connected, suppress(OSError):
                    connected.recv(65_536)
                    connected.sendall(response)

            shop = Thread(target=respond)
            shop.start()
            outcome = post(f"http://127.0.0.1:{listening.getsockname()[1]}/", b"{}", {})
            shop.join()

        assert outcome.status is None

    @pytest.mark.parametrize("status", [301, 302, 307, 308])
    def test_cannot_redirect(self, status: int) -> None:
        with receiver() as other, receiver(status=status, headers={"Location": other.url}) as shop:
            outcome = post(shop.url, b"{}", {})

        assert outcome.status == status
        assert not outcome.is_delivered
        assert other.received == []

    def test_that_is_unreachable_is_distinguished_from_a_slow_one(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]

        assert post(f"http://127.0.0.1:{port}/", b"{}", {}).error == "The connection failed."
        assert "could not be resolved" in post("http://shop.invalid/", b"{}", {}).error

    def test_is_reached_without_the_environments_proxies(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        with receiver() as proxy, receiver() as shop:
            monkeypatch.setenv("http_proxy", proxy.url)
            monkeypatch.setenv("HTTPS_PROXY", proxy.url)

            assert post(shop.url, b"{}", {}).is_delivered

        assert proxy.received == []


class TestAnEndpointWithTls:
    @pytest.fixture
    def look_ups(self, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[str]]:
        """Resolve `.example` hosts to loopback, and return the list of resolved names."""
        names, look_up = [], socket.getaddrinfo

        def resolve_to_loopback(host: str, *args: Any, **options: Any) -> Any:
            if host.endswith(".example"):
                names.append(host)
                host = "127.0.0.1"
            return look_up(host, *args, **options)

        monkeypatch.setattr(socket, "getaddrinfo", resolve_to_loopback)
        guarded_http._tls.cache_clear()
        yield names
        guarded_http._tls.cache_clear()

    def test_is_resolved_once_and_verified_by_host_name(
        self, look_ups: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        certificate = certificate_for("shop.example", tmp_path)
        monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
        with receiver(certificate) as shop:
            port = shop.url.split(":")[2]
            right = post(f"https://shop.example:{port}", b"{}", {})
            wrong = post(f"https://rival.example:{port}", b"{}", {})

        assert right.is_delivered, right
        assert wrong.status is None
        assert wrong.error.startswith("TLS failed")
        assert look_ups == ["shop.example", "rival.example"]
        assert len(shop.received) == 1

    def test_with_a_self_signed_certificate_is_not_trusted(
        self, look_ups: list[str], tmp_path: Path
    ) -> None:
        with receiver(certificate_for("shop.example", tmp_path)) as shop:
            outcome = post(f"https://shop.example:{shop.url.split(':')[2]}", b"{}", {})

        assert outcome.error.startswith("TLS failed")
        assert shop.received == []

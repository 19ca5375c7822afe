"""The real web server, as the Procfile starts it: connections, header lines and paths."""

from __future__ import annotations

import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import cycle
from urllib.parse import urlsplit

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.sarvex.wire import BODY, JSON, bearer, request, wire
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestRepeatedKeyHeader:
    def test_is_rejected_instead_of_becoming_a_different_key(self, shop: Shop) -> None:
        key = new_key()
        twice = {"Idempotency-Key": key, "idempotency-key": key}

        with wire(shop.url) as client:
            response = client.send(
                request(
                    "POST",
                    "/checkout",
                    BODY,
                    headers={"Authorization": bearer(shop), "Content-Type": JSON, **twice},
                )
            ).reply()

        assert (response.status, response.json()["code"]) == (400, "idempotency_key_invalid")


class TestKeepAliveConnection:
    def test_serves_requests_after_rejected_ones(self, shop: Shop) -> None:
        head = {"Authorization": bearer(shop), "Content-Type": JSON}
        refused = [
            (request("POST", "/checkout", BODY, headers={"Authorization": "Bearer no"}), 401),
            (
                request(
                    "POST", "/checkout", BODY, headers={"Authorization": bearer(shop, "operator")}
                ),
                403,
            ),
            (request("POST", "/nothing", BODY, headers=head), 404),
            (request("PUT", "/checkout", BODY, headers=head), 405),
            (request("POST", "/checkout", b"{", headers=head), 400),
            (request("POST", "/checkout", BODY, headers={"Authorization": bearer(shop)}), 415),
            (
                request(
                    "POST", "/checkout", BODY, chunked=True, headers={"Authorization": "Bearer no"}
                ),
                401,
            ),
            (request("GET", f"/merchants/{shop.id}/orders", BODY, headers=head), 200),
        ]
        with wire(shop.url) as client:
            for sent, status in refused:
                assert client.send(sent).reply().status == status
                assert client.send(request("GET", "/healthz")).reply().json() == {"status": "ok"}

    def test_serves_pipelined_requests_in_order(self, shop: Shop) -> None:
        head = {"Authorization": bearer(shop), "Content-Type": JSON}
        with wire(shop.url) as client:
            client.send(
                request(
                    "POST", "/checkout", BODY, chunked=True, headers={"Request-Id": "1", **head}
                )
                + request(
                    "POST",
                    "/checkout",
                    BODY,
                    headers={"Request-Id": "2", "Authorization": "Bearer no"},
                )
                + request("GET", "/healthz", headers={"Request-Id": "3"})
                + request("POST", "/checkout", BODY, headers={"Request-Id": "4", **head})
            )
            responses = [client.reply() for _ in range(4)]

        assert [response.status for response in responses] == [201, 401, 200, 201]
        assert [response.headers["Request-Id"] for response in responses] == ["1", "2", "3", "4"]


class TestAmbiguousKeyHeader:
    def test_two_values_are_never_treated_as_either_key(self, shop: Shop) -> None:
        first, second = new_key(), new_key()
        twice = f"{first}\r\nIdempotency-Key: {second}"
        head = {"Authorization": bearer(shop), "Content-Type": JSON}
        with wire(shop.url) as client:
            response = client.send(
                request("POST", "/checkout", BODY, headers={"Idempotency-Key": twice, **head})
            ).reply()

        assert response.status == 400 or response.headers["Idempotency-Key"] == f"{first},{second}"
        for key in (first, second):
            assert shop.get(f"{{m}}/idempotency-keys/{key}").status == 404

    def test_control_characters_are_rejected(self, shop: Shop) -> None:
        for key in ("a\0b", "a\rb"):
            with wire(shop.url) as client:
                head = {"Authorization": bearer(shop), "Content-Type": JSON}
                response = client.send(
                    request("POST", "/checkout", BODY, headers={"Idempotency-Key": key, **head})
                )
                assert response.reply().status == 400


class TestSlowAndIdleConnections:
    def test_do_not_stop_other_requests(self, shop: Shop, stripe: SandboxControl) -> None:
        url = urlsplit(shop.url)
        heads = [
            b"",
            b"POST /checkout HT",
            request(
                "POST",
                "/checkout",
                headers={"Authorization": bearer(shop), "Content-Length": "100"},
            ),
            request(
                "POST",
                "/checkout",
                headers={"Authorization": bearer(shop), "Transfer-Encoding": "chunked"},
            ),
            request("POST", f"/handlers/stripe/{shop.id}/events", headers={"Content-Length": "100"})
            + b"{",
        ]
        with ExitStack() as held:
            connections = [
                held.enter_context(socket.create_connection((url.hostname, url.port), 60))
                for _ in range(200)
            ]
            for slow, head in zip(connections, cycle(heads), strict=False):
                slow.sendall(head)
            with ThreadPoolExecutor(8) as pool:
                statuses = list(pool.map(lambda _: buy(shop), range(8)))
            health = requests.get(f"{shop.url}/healthz", timeout=TEST_TIMEOUT)
            # Connections with complete headers stay open. Partial headers time out in ten seconds.
            for slow, head in zip(connections, cycle(heads), strict=False):
                slow.setblocking(False)
                if b"\r\n\r\n" in head:
                    with pytest.raises(BlockingIOError):
                        slow.recv(1)

        assert statuses == [200] * 8
        assert health.status_code == 200
        assert stripe.summary(shop.account).charges == 8


def buy(shop: Shop) -> int:
    """Open and complete a checkout."""
    return shop.complete(shop.checkout(), new_key()).status


class TestALongPath:
    def test_is_not_found_or_too_long(self, shop: Shop) -> None:
        for length in (10_000, 60_000, 200_000):
            with wire(shop.url) as client:
                path = "/checkout/" + "x" * length
                response = client.send(
                    request("GET", path, headers={"Authorization": bearer(shop)})
                ).reply()
                assert response.status in (404, 414)

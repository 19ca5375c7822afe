"""Both shipped configurations follow the table in docs/operators/proxies.md#inbound-requests.

A recording server takes the place of Sarvex here. test_go_live.py has the real one.
"""

from __future__ import annotations

from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest
from django.conf import settings

from orders.pages.store.imports import MAX_UPLOAD_SIZE, UPLOAD_ROUTE
from orders.ui.purchases.shipment_forms import MAX_REQUEST_SIZE
from sarvex.middleware import SHIPMENT_PATHS
from tests.dev.conftest import short_folder
from tests.orders.webhooks.receivers import certificate_for
from tests.support.deployment.processes import free_port
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.wheel.proxies import FILES, HOST, running_proxy

HANG_UP = {"Hang-Up": "1"}
SECRET = "s3cr3t"
SECRET_URLS = [
    f"/pay/{SECRET}",
    f"/feeds/{SECRET}/google.xml.gz",
    f"/pay/{SECRET}/return?payment_intent={SECRET}",
    f"/buyer/pay/cs_1/visit_secret_{SECRET}",
    f"/orders/password/reset?token={SECRET}",
    f"/oauth/authorize?state={SECRET}",
]
SIZE_LIMITS = {
    "/checkout": settings.DATA_UPLOAD_MAX_MEMORY_SIZE,
    f"/orders/{UPLOAD_ROUTE}": MAX_UPLOAD_SIZE,
    **dict.fromkeys(SHIPMENT_PATHS, MAX_REQUEST_SIZE),
}


class Recorder(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.server.received.append((self.path, self.headers))
        length = int(self.headers["Content-Length"])
        if length > MAX_UPLOAD_SIZE:
            self.send_error(413)
            return
        self.rfile.read(length)
        if "Hang-Up" in self.headers:
            self.close_connection = True
            return
        self.send_response(200)
        self.send_header("Location", f"https://assistant.example/?code={SECRET}&s={'s' * 8000}")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def upstream():
    with ThreadingHTTPServer(("127.0.0.1", 0), Recorder) as server:
        server.received = []
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def received(upstream):
    upstream.received.clear()
    return upstream.received


@pytest.fixture(scope="module")
def proxies(upstream):
    with short_folder() as folder, ExitStack() as stack:
        certificate, started = certificate_for(HOST, folder), {}
        for name, file in FILES.items():
            text = (settings.DOCS_DIR / "deploy" / file).read_text()
            text = text.replace("pay.example.com", HOST).replace("8000", str(upstream.server_port))
            started[name] = stack.enter_context(
                running_proxy(
                    name, text, folder=folder / name, certificate=certificate, port=free_port()
                )
            )
        yield started


@pytest.fixture(params=FILES)
def proxy(request, proxies):
    return proxies[request.param]


def post(proxy, path, headers=None):
    with proxy.session() as session:
        return session.post(proxy.url + path, b"{}", headers=headers, timeout=TEST_TIMEOUT)


def test_passes_on_adyens_longest_return_url(proxy, received):
    path = f"/pay/{SECRET}/return?redirectResult={'%2B' * 20_000}"

    assert post(proxy, path).status_code == 200
    assert received[0][0] == path


def test_keeps_the_host_and_replaces_forwarded_headers(proxy, received):
    claims = {"X-Forwarded-Proto": "http", "X-Forwarded-For": "192.0.2.1"}
    post(proxy, "/mcp", claims | {"X_Forwarded_For": "192.0.2.2"})

    [(_, headers)] = received
    assert headers["Host"] == f"{HOST}:{proxy.port}"
    assert headers.get_all("X-Forwarded-Proto") == ["https"]
    assert headers["X-Forwarded-For"].split(", ")[-1] == "127.0.0.1"
    assert [name for name in headers if "_" in name] == []


def test_redirects_plain_http(proxy, received):
    with proxy.session() as session:
        response = session.get(f"http://{HOST}:{proxy.http_port}/orders/", allow_redirects=False)

    assert response.headers["Location"] == f"https://{HOST}/orders/"
    assert received == []


def test_holds_a_request_until_its_body_is_complete(proxy, received):
    with proxy.begin_post("/slow", length=2) as connection:
        post(proxy, "/fast")
        assert [path for path, _ in received] == ["/fast"]

        connection.send(b"}")

        assert connection.getresponse().status == 200


@pytest.mark.parametrize(("path", "limit"), SIZE_LIMITS.items())
def test_has_the_size_limits_of_sarvex(proxy, received, path, limit):
    with proxy.session() as session:
        assert session.post(proxy.url + path, b"x" * limit, timeout=TEST_TIMEOUT).status_code == 200

    with proxy.begin_post(path, length=limit + 1) as connection:
        assert connection.getresponse().status == 413
    assert str(limit + 1) not in [headers["Content-Length"] for _, headers in received]


def test_does_not_repeat_a_post(proxy, received):
    post(proxy, "/warm-up")  # proxies are most willing to retry on a reused connection

    assert post(proxy, "/checkout", HANG_UP).status_code == 502
    assert [path for path, _ in received] == ["/warm-up", "/checkout"]


def test_logs_no_secret_even_when_sarvex_fails(proxy):
    headers = {"Referer": f"{proxy.url}/pay/{SECRET}", "Authorization": f"Bearer {SECRET}"}
    for path in SECRET_URLS:
        assert post(proxy, path, headers).status_code == 200
        assert post(proxy, path, headers | HANG_UP).status_code == 502
        with proxy.session() as session:
            session.get(f"http://{HOST}:{proxy.http_port}{path}", allow_redirects=False)
    post(proxy, "/last-request")

    eventually(lambda: "/last-request" in proxy.logs)
    assert "/orders/password/reset" in proxy.logs
    assert SECRET not in proxy.logs


@pytest.mark.extended
def test_nginx_limits_the_connections_of_one_ip(proxies):
    proxy = proxies["nginx"]
    with ExitStack() as stack:
        for _ in range(200):
            stack.enter_context(proxy.begin_post("/slow", length=2))

        assert post(proxy, "/one-more").status_code == 429

"""A reverse proxy for the simulated shop, which imitates its web host and plugins."""

import json
import ssl
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from urllib.parse import parse_qsl, urlsplit

import requests
from requests.structures import CaseInsensitiveDict


@dataclass
class Exchange:
    """A request and its response. A `before` hook that sets `status` responds for the shop."""

    method: str
    target: str
    request_headers: CaseInsensitiveDict
    request_body: bytes
    status: int = 0
    headers: CaseInsensitiveDict = field(default_factory=CaseInsensitiveDict)
    body: bytes = b""

    @property
    def route(self):
        return urlsplit(self.target).path.partition("/wp-json/wc/")[2].partition("/")[2]

    @property
    def query(self):
        return dict(parse_qsl(urlsplit(self.target).query))

    @property
    def sent(self):
        return json.loads(self.request_body or "{}")

    def json(self):
        return json.loads(self.body)

    def respond(self, body, status=200):
        self.status = status
        self.body = body if isinstance(body, bytes) else json.dumps(body).encode()

    def fail(self, status, code, **details):
        self.respond(
            {"code": code, "message": "No.", "data": {"status": status, **details}}, status
        )


class Proxy:
    def __init__(self, shop_url):
        self.shop_url, self.url = shop_url, ""
        self.exchanges, self._hooks = [], []

    def before(self, hook, route=None, method=None):
        self._hooks.append(("before", hook, route, method))

    def after(self, hook, route=None, method=None):
        self._hooks.append(("after", hook, route, method))

    def count(self, method, route):
        """Count the requests that got past authentication."""
        return sum(
            (e.method, e.route) == (method, route) for e in self.exchanges if e.status != 401
        )

    def serve(self, exchange):
        self._run("before", exchange)
        if not exchange.status:
            shop = urlsplit(self.shop_url)
            response = requests.request(
                exchange.method,
                f"http://{shop.netloc}{exchange.target}",
                headers=exchange.request_headers,
                data=exchange.request_body,
                timeout=30,
            )
            exchange.respond(response.content, response.status_code)
            exchange.headers = response.headers
            exchange.headers["Link"] = f'<{self.shop_url}/wp-json/>; rel="https://api.w.org/"'
            if exchange.status != 401:
                self._run("after", exchange)
        exchange.headers["Content-Length"] = str(len(exchange.body))
        self.exchanges.append(exchange)

    def _run(self, stage, exchange):
        for when, hook, route, method in self._hooks:
            if (
                when == stage
                and route in (None, exchange.route)
                and method in (None, exchange.method)
            ):
                hook(exchange)


@contextmanager
def proxy_for(shop_url, certificate=None):
    proxy = Proxy(shop_url)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            exchange = Exchange(self.command, self.path, CaseInsensitiveDict(self.headers), body)
            proxy.serve(exchange)
            self.send_response_only(exchange.status)
            for name, value in exchange.headers.items():
                self.send_header(name, value)
            self.end_headers()
            if exchange.body:  # Otherwise the client may have gone already.
                self.wfile.write(exchange.body)

        do_POST = do_PUT = do_GET  # noqa: N815

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        origin = "http://127.0.0.1"
        if certificate:
            origin = "https://localhost"
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        proxy.url = f"{origin}:{server.server_port}{urlsplit(shop_url).path}"
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.005}, daemon=True).start()
        try:
            yield proxy
        finally:
            server.shutdown()

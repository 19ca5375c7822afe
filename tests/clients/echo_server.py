"""A server that keeps connections open, and tells each request which connection it came on."""

from __future__ import annotations

import json
import socket
import ssl
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event, Thread


class Handler(BaseHTTPRequestHandler):
    """The order `held` gets its response once `release` is requested. `arrived` waits for it."""

    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def handle(self):
        with suppress(OSError):  # the client has disconnected, or its handshake has failed
            super().handle()
        with suppress(OSError):  # closing with unread data would reset the connection
            while socket.socket.recv(self.request, 65536):
                pass

    def do_GET(self):
        order_id, server = self.path.rpartition("/")[2], self.server
        if order_id == "held":
            server.arrived.set()
            server.released.wait(60)
        elif order_id == "arrived":
            server.arrived.wait(60)
        elif order_id == "release":
            server.released.set()
        order = {"object": "order", "order_id": order_id, "port": self.client_address[1]}
        body = json.dumps(order).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextmanager
def echo_server(certificate=None, *, verify_mode=ssl.CERT_NONE):
    """Yield the server's URL. With a certificate, it uses TLS."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.arrived, server.released = Event(), Event()
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            context.verify_mode = verify_mode
            server.socket = context.wrap_socket(
                server.socket, server_side=True, do_handshake_on_connect=False
            )
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        try:
            yield f"{'https://localhost' if certificate else 'http://127.0.0.1'}:{server.server_port}"
        finally:
            server.released.set()
            server.shutdown()

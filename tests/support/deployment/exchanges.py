"""Serve requests on loopback in a thread of the test, as a stand-in or a failing proxy."""

import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import requests

from tests.support.runner.timeouts import TEST_TIMEOUT


class Exchange(BaseHTTPRequestHandler):
    """One request. Its connection closes afterwards, with or without a reply."""

    def do_POST(self):
        self.body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.server.respond(self)

    def do_GET(self):
        self.do_POST()

    def forward(self, target):
        """Send the request on, and return the response without delivering it."""
        return requests.request(
            self.command,
            target + self.path,
            data=self.body,
            headers=dict(self.headers),
            timeout=TEST_TIMEOUT,
        )

    def deliver(self, response):
        headers = {"Content-Type": response.headers.get("Content-Type", "application/json")}
        self.reply(response.status_code, response.content, headers)

    def reply(self, status, body, headers=None, *, length=None):
        with suppress(ConnectionError):  # the client has given up, or was killed
            self.send_response(status)
            self.send_header("Content-Length", str(length or len(body)))
            for name, value in ({"Content-Type": "application/json"} | (headers or {})).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *arguments):
        pass


@contextmanager
def serving(respond):
    """Call `respond` with each `Exchange`, and yield the server's URL."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Exchange) as server:
        server.respond, server.daemon_threads = respond, False
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
